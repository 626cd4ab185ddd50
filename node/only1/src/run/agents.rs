//! Overrides the settings of known agents. It uses only variables, so it also reaches an agent that a script starts.

use std::collections::BTreeMap;
use std::env;
use std::path::PathBuf;
use std::process::Command;

use serde_json::{Value, json};

use super::bypass::{self, Bypass};
use super::environment::openai_url;
use super::{codex, launched};
use crate::connect::{Agent, NAME as PROVIDER, read_settings};
use crate::output::warn;
use crate::{Caller, Failure, KEY, value_of};

/// How Claude Code reaches the network. A project must not choose these.
const NETWORK: [&str; 7] = [
    "NODE_EXTRA_CA_CERTS",
    "HTTPS_PROXY",
    "HTTP_PROXY",
    "NO_PROXY",
    "CLAUDE_CODE_CLIENT_CERT",
    "CLAUDE_CODE_CLIENT_KEY",
    "CLAUDE_CODE_CLIENT_KEY_PASSPHRASE",
];

/// A run that is about to start.
pub(super) struct Task<'a> {
    pub(super) parent: &'a Caller,
    pub(super) has_models: bool,
}

impl Task<'_> {
    /// Errors: `RUN_BYPASSED`, if the command visibly starts an agent that the run cannot hold. Any other command may
    /// start one too, so it gets a warning.
    pub(super) fn hold_agents(&self, command: &mut Command) -> Result<(), Failure> {
        let launches = launched::find(command);
        for agent in Agent::ALL {
            let mut own = launches.iter().filter(|launch| launch.agent == agent).peekable();
            let is_launched = own.peek().is_some();
            let held = own.try_for_each(|launch| bypass::check_arguments(self, launch));
            match held.and_then(|()| self.hold(agent, command, is_launched)) {
                Err(Bypass(why)) if is_launched => {
                    return Err(Failure::new(
                        "RUN_BYPASSED",
                        format!("the run cannot hold {}: {why}", agent.title()),
                    ));
                }
                Err(Bypass(why)) => {
                    warn([&format!("if the command starts {}, the run cannot hold it: {why}", agent.title())])
                }
                Ok(()) => {}
            }
        }
        let unset = ["NODE_EXTRA_CA_CERTS", "CODEX_CA_CERTIFICATE"]
            .into_iter()
            .filter(|name| value_of(name).is_none() && command.get_envs().all(|(set, _)| set != *name));
        let trusted: Vec<_> =
            unset.filter_map(|name| Some((name, self.parent.gateway.ca.as_ref()?))).collect();
        command.envs(trusted);
        Ok(())
    }

    fn hold(&self, agent: Agent, command: &mut Command, is_launched: bool) -> Result<(), Bypass> {
        let mut tools_file = agent.tools_file();
        match agent {
            Agent::ClaudeCode => self.override_claude_code(command, is_launched),
            Agent::Codex => tools_file = codex::override_home(self, command)?,
            Agent::Opencode if self.has_models => self.override_opencode(command),
            Agent::Opencode => {}
            // No script starts these unseen, and a warning about them in every run would hide the others.
            Agent::Gemini | Agent::Cursor | Agent::Vscode if !is_launched => return Ok(()),
            Agent::Gemini | Agent::Cursor | Agent::Vscode => {}
        }
        bypass::check_settings(self, agent, tools_file)
    }

    fn override_claude_code(&self, command: &mut Command, is_launched: bool) {
        // Background sessions run in a daemon, which has the credential of whoever started it.
        command.env("CLAUDE_CODE_DISABLE_AGENT_VIEW", "1");
        if !self.has_models {
            return;
        }
        // It then takes no provider, address or credential from any settings. It also ignores their models and network.
        command.env("CLAUDE_CODE_PROVIDER_MANAGED_BY_HOST", "1");
        let agent = Agent::ClaudeCode;
        let of_project = bypass::project_files(agent).into_iter().map(|file| (file, false));
        let trusted = |file: PathBuf| (file, true);
        let files = agent.models_file().map(trusted).into_iter().chain(of_project);
        for (file, is_trusted) in files.chain(bypass::managed_files(agent).into_iter().map(trusted)) {
            let settings = read_settings(&file).unwrap_or_default();
            // Another provider has other names for its models.
            let is_for_gateway = !bypass::routes_elsewhere(&settings, self.parent.address());
            let is_kept = |name: &str| {
                let is_model = name.contains("_MODEL")
                    && (name.starts_with("ANTHROPIC_") || name.starts_with("CLAUDE_CODE_"));
                let is_header = is_trusted && name == "ANTHROPIC_CUSTOM_HEADERS";
                let is_network = is_trusted && NETWORK.contains(&name.to_ascii_uppercase().as_str());
                // Other programs read these variables too.
                match is_launched {
                    true => is_network || (is_for_gateway && (is_model || is_header)),
                    false => is_for_gateway && is_model && value_of(name).is_none(),
                }
            };
            let variables = settings.get("env").and_then(Value::as_object).into_iter().flatten();
            command.envs(
                variables
                    .filter(|(name, _)| is_kept(name))
                    .filter_map(|(name, value)| Some((name, value.as_str()?))),
            );
        }
    }

    fn override_opencode(&self, command: &mut Command) {
        let options =
            json!({"baseURL": openai_url(self.parent.address()), "apiKey": format!("{{env:{KEY}}}")});
        let names = [PROVIDER, "anthropic", "openai"];
        let given = env::var("OPENCODE_CONFIG_CONTENT").unwrap_or_default();
        let given = given.replace(&self.parent.credential, &format!("{{env:{KEY}}}"));
        let mut settings: BTreeMap<String, Value> = serde_json::from_str(&given).unwrap_or_default();
        let providers = names.map(|name| {
            let own = settings.get("provider").and_then(|all| all.get(name)?.as_object());
            let mut provider = own.cloned().unwrap_or_default();
            provider.insert("options".to_owned(), options.clone());
            (name, provider)
        });
        settings.insert("provider".to_owned(), json!(BTreeMap::from(providers)));
        settings.insert("enabled_providers".to_owned(), json!(names));
        // The second hides the person's own logins, whose plugins choose their own addresses.
        command
            .env("OPENCODE_CONFIG_CONTENT", json!(settings).to_string())
            .env("OPENCODE_AUTH_CONTENT", "{}");
    }
}
