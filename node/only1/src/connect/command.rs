//! `only1 connect`: edits the settings of the agents on this machine.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::Args;
use serde_json::{Value, json};

use super::agents::on_path;
use super::document::{get, leaves, read_settings};
use super::journal::Journal;
use super::models::{Choice, Model};
use super::settings::{OPENCODE_PLUGIN, Setup, extend};
use super::{Agent, NAME, managed};
use crate::caller::{KEY, URL};
use crate::login::SavedLogin;
use crate::output::{Printer, printable};
use crate::{Caller, Failure, Options, Source, files, text_of, value_of};

/// Where Debian, macOS and Red Hat keep the authorities that the system trusts.
const SYSTEM_AUTHORITIES: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/ssl/cert.pem", "/etc/pki/tls/certs/ca-bundle.crt"];

#[derive(Args, Debug)]
pub struct ConnectArgs {
    /// The agents to set up. By default all that are installed.
    #[arg(value_enum)]
    agents: Vec<Agent>,
    /// The model or alias to start with. By default the one in the agent's settings if you may use it, or else your best.
    #[arg(long, value_name = "NAME")]
    model: Option<String>,
    /// Connect only tools, and leave model calls where they go now.
    #[arg(long, conflicts_with = "model")]
    tools_only: bool,
    /// Show the change, and write nothing.
    #[arg(long)]
    dry_run: bool,
    /// Restore the earlier settings. What you have changed since stays.
    #[arg(long, conflicts_with_all = ["model", "tools_only", "managed"])]
    undo: bool,
    /// Print the settings for all users of a machine, on each system, and write nothing.
    #[arg(long)]
    managed: bool,
}

pub fn run(options: &Options, printer: &Printer, args: &ConnectArgs) -> anyhow::Result<()> {
    let is_wanted = |agent: &Agent| match args.agents.is_empty() {
        true => args.undo || args.managed || agent.is_installed(),
        false => args.agents.contains(agent),
    };
    let agents: Vec<_> = Agent::ALL.into_iter().filter(is_wanted).collect();
    if agents.is_empty() {
        let known = Agent::ALL.map(Agent::id).join(", ");
        Err(Failure::new("NO_AGENT", format!("no agent was found: install one, or name one of {known}")))?;
    }
    let target = (!args.undo).then(|| Target::find(options, args)).transpose()?;
    if let Some(target) = target.as_ref().filter(|_| args.managed) {
        return managed::print(printer, &target.setup, &agents);
    }
    let mut journal = Journal::open(&files::directory()?)?;
    let (mut text, mut reports, mut failures) = (Vec::new(), Vec::new(), Vec::new());
    for agent in agents {
        let mut set_up = || {
            let patches = target.as_ref().map(|target| target.patches(agent, &journal)).transpose()?;
            let changes = journal.plan(agent, patches.as_deref().unwrap_or_default())?;
            changes.iter().filter(|_| !args.dry_run).try_for_each(|change| journal.apply(change))?;
            let notes = target.as_ref().zip(patches).map(|(target, patches)| target.notes(agent, &patches));
            anyhow::Ok((changes, notes.unwrap_or_default()))
        };
        match set_up() {
            Ok((changes, _)) if changes.is_empty() => {}
            Ok((mut changes, notes)) => {
                changes.retain(|change| !change.lines.is_empty());
                text.push(format!(
                    "{}{}",
                    agent.title(),
                    if changes.is_empty() { ": no change" } else { "" }
                ));
                for change in &changes {
                    text.push(format!("  {}\n    {}", change.path.display(), change.lines.join("\n    ")));
                }
                text.extend(notes.iter().map(|note| format!("  {note}")).chain([String::new()]));
                let files: Vec<_> =
                    changes.iter().map(|one| json!({"path": one.path, "changes": one.lines})).collect();
                reports.push(json!({"agent": agent.id(), "files": files, "notes": notes}));
            }
            Err(error) => failures.push(format!("{} was skipped: {error:#}", agent.title())),
        }
    }
    text.extend(match &target {
        _ if reports.is_empty() => failures.is_empty().then(|| "There is nothing to undo.".to_owned()),
        _ if args.dry_run => Some("Nothing was written.".to_owned()),
        None => Some("The earlier settings are restored.".to_owned()),
        Some(Target { setup, .. }) => {
            let key =
                if setup.has_key { format!(" The agents need {KEY} and {URL}.") } else { String::new() };
            Some(format!("Connected to {}.{key} To undo this, run `only1 connect --undo`.", setup.address))
        }
    });
    printer.done(&printable(&text.join("\n")), &json!({"agents": reports, "written": !args.dry_run}))?;
    if !failures.is_empty() {
        let why = format!("{}; correct that, and run this command again", failures.join("; "));
        Err(Failure::new("SETTINGS_NOT_CHANGED", why))?;
    }
    Ok(())
}

/// The gateway that agents are connected to.
struct Target {
    setup: Setup,
    /// The authority that it needs besides the system's.
    ca: Option<PathBuf>,
    is_tools_only: bool,
}

impl Target {
    fn find(options: &Options, args: &ConnectArgs) -> anyhow::Result<Self> {
        let caller = match SavedLogin::find(options.url.as_ref()) {
            Ok(saved) if !options.has_key_for_url() => Caller::of_login(&saved, options)?,
            _ => Caller::find(options)?,
        };
        let mut models = Model::all_of(&caller.call("SelfService/ListOwnModels", &json!({}))?);
        models.retain(|_| !args.tools_only);
        if let Some(name) =
            args.model.as_ref().filter(|name| Choice::new(&models, |_| true).find(name).is_none())
        {
            Err(Failure::new("MODEL_UNKNOWN", format!("you have no model {name}: see `only1 models`")))?;
        }
        let ca = caller.gateway.ca.clone().filter(|_| caller.address().origin().starts_with("https:"));
        // Agents run the command without the variables of the person's shell.
        let moved = Some(files::directory()?).filter(|own| Some(own) != files::usual_directory().as_ref());
        let flags = [("--ca", ca.clone()), ("--directory", moved)].into_iter();
        let flags = flags.filter_map(|(flag, path)| Some([flag.to_owned(), path?.display().to_string()]));
        let setup = Setup {
            address: caller.address().to_string(),
            server: options.server().map(str::to_owned),
            program: vec![own_path()?.display().to_string()],
            flags: flags.flatten().collect(),
            is_for_windows: cfg!(windows),
            has_key: caller.source != Source::Login,
            models,
            model: args.model.clone(),
        };
        Ok(Self { setup, ca, is_tools_only: args.tools_only })
    }

    fn patches(&self, agent: Agent, journal: &Journal) -> anyhow::Result<Vec<(PathBuf, Value)>> {
        let (directory, tools) =
            agent.directory().zip(agent.tools_file()).context("there is no home directory")?;
        let mut patches = vec![(tools, self.setup.tools(agent))];
        if let Some(file) = agent.models_file()
            && let Some(settings) = self.setup.models(agent, &read_settings(&file)?)
        {
            patches.push((file, settings));
            if agent == Agent::Opencode {
                patches.push((directory.join("plugins").join("only1mcp.js"), OPENCODE_PLUGIN.into()));
                // With any plugin, each start would wait over a minute if npm's registry is out of reach.
                patches.push((directory.join(".npmrc"), json!({"fetch-retries": "0"})));
            }
        }
        if let Some(ca) = &self.ca {
            patches.extend(trust(agent, ca, &directory, journal)?);
        }
        Ok(by_file(patches))
    }

    /// Returns what stands in the way, and what to do next.
    fn notes(&self, agent: Agent, patches: &[(PathBuf, Value)]) -> Vec<String> {
        let mut notes = Vec::new();
        let wanted: Vec<_> = patches.iter().flat_map(|(_, patch)| leaves(patch)).collect();
        for file in overriding_files(agent).iter().filter(|file| patches.iter().all(|(own, _)| own != *file))
        {
            let theirs = read_settings(file).unwrap_or_default();
            let differing = wanted.iter().filter(|(key, value)| {
                !key.is_empty() && get(&theirs, key).is_some_and(|other| other != *value)
            });
            let keys: Vec<_> = differing.map(|(key, _)| key.join(".")).collect();
            notes.extend(
                (!keys.is_empty()).then(|| format!("{} overrides {}.", file.display(), keys.join(", "))),
            );
        }
        let own = agent.tools_file().and_then(|file| read_settings(&file).ok()).unwrap_or_default();
        for list in agent.row().allow_lists {
            if own.pointer(list).and_then(Value::as_array).is_some_and(|names| !names.contains(&NAME.into()))
            {
                notes.push(format!("Add \"{NAME}\" to {}.", list.trim_start_matches('/').replace('/', ".")));
            }
        }
        if agent.models_file().is_some()
            && !self.is_tools_only
            && self.setup.models(agent, &Value::Null).is_none()
        {
            notes.push("Only its tools are connected, because you have no model that it can use.".to_owned());
        }
        if agent == Agent::Codex && self.ca.is_some() && system_authorities().is_none() {
            notes.push(
                "Add the gateway's authority to the system's, or set CODEX_CA_CERTIFICATE to its file."
                    .to_owned(),
            );
        }
        notes.push(agent.row().next_step.to_owned());
        notes
    }
}

/// Returns the settings with which an agent trusts `ca`. Its variable takes one file, so that also gets what it trusted before.
/// The other agents reach the gateway through this program.
fn trust(
    agent: Agent,
    ca: &Path,
    directory: &Path,
    journal: &Journal,
) -> anyhow::Result<Vec<(PathBuf, Value)>> {
    let bundle = directory.join("only1mcp-ca.pem");
    let (file, variable, patch, system) = match (agent, system_authorities()) {
        (Agent::ClaudeCode, _) => {
            ("settings.json", "NODE_EXTRA_CA_CERTS", json!({"env": {"NODE_EXTRA_CA_CERTS": bundle}}), None)
        }
        // Codex ignores its own variables in this file, and this one replaces the system's authorities.
        (Agent::Codex, Some(system)) => (
            ".env",
            "SSL_CERT_FILE",
            json!({"SSL_CERT_FILE": format!("'{}'", bundle.display())}),
            Some(system),
        ),
        _ => return Ok(Vec::new()),
    };
    let original = journal.original(&directory.join(file))?;
    let own = text_of(original.get("env").unwrap_or(&original), variable)
        .map(|path| path.trim_matches(['"', '\'']));
    let own = own.map(str::to_owned).or_else(|| value_of(variable)).map(PathBuf::from);
    let earlier = own.filter(|own| *own != bundle).or(system).and_then(|file| fs::read_to_string(file).ok());
    let text = format!("{}\n{}", *only1mcp_text::read_pem(ca)?, earlier.unwrap_or_default());
    Ok(vec![(bundle, text.into()), (directory.join(file), patch)])
}

pub(crate) fn system_authorities() -> Option<PathBuf> {
    SYSTEM_AUTHORITIES.into_iter().map(PathBuf::from).find(|file| file.is_file())
}

/// Returns the files that take precedence over the person's: the machine's, this project's, and Codex's profiles.
fn overriding_files(agent: Agent) -> Vec<PathBuf> {
    let row = agent.row();
    let names = if agent == Agent::Codex { &["managed_config.toml"] } else { &row.managed_files[..] };
    let managed = names.iter().filter_map(|name| Some(agent.managed_directory()?.join(name)));
    let project = row.project_files.iter().filter_map(|name| std::path::absolute(name).ok());
    let own =
        agent.directory().and_then(|directory| fs::read_dir(directory).ok()).into_iter().flatten().flatten();
    let profiles =
        own.map(|entry| entry.path()).filter(|file| file.to_string_lossy().ends_with(".config.toml"));
    let named = value_of("OPENCODE_CONFIG").filter(|_| agent == Agent::Opencode).map(PathBuf::from);
    let mut files: Vec<_> = managed.chain(project).chain(profiles).chain(named).collect();
    files.dedup();
    files
}

/// Joins the patches of each file.
pub(super) fn by_file<P: PartialEq>(patches: Vec<(P, Value)>) -> Vec<(P, Value)> {
    fn join(patch: &mut Value, more: &Value) {
        for (name, value) in more.as_object().into_iter().flatten() {
            match patch.get_mut(name) {
                Some(inner) => join(inner, value),
                None => extend(patch, [(name, value.clone())]),
            }
        }
    }
    let mut files: Vec<(P, Value)> = Vec::new();
    for (path, patch) in patches {
        match files.iter_mut().find(|(known, _)| *known == path) {
            Some((_, known)) => join(known, &patch),
            None => files.push((path, patch)),
        }
    }
    files
}

/// Prefers a link on the `PATH`, which a package manager keeps across versions.
fn own_path() -> anyhow::Result<PathBuf> {
    let own = std::env::current_exe().context("cannot find this program's path")?;
    let real = fs::canonicalize(&own)?;
    Ok(on_path("only1").find(|link| fs::canonicalize(link).is_ok_and(|file| file == real)).unwrap_or(own))
}
