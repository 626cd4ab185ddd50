//! `ctl tenant provision`: its arguments, and what is decided before anything is begun. `run.rs` does the rest.

use std::mem::discriminant;
use std::path::{Path, PathBuf};

use anyhow::{anyhow, bail, ensure};
use clap::Args;
use only1mcp_client::provisioning::{
    ExistingTenant, Recipe, Template, mail_address, mode, origin, timeout_ms,
};
use only1mcp_domain::ids::TenantId;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use super::command::{TenantFields, to_json};
use super::hook::Hook;
use super::journal::Journal;
use super::order::TenantSpec;
use super::plan::{COLUMNS, Plan};
use super::progress::why;
use super::run::Run;
use super::undo;
use super::welcome::MailArgs;
use crate::client::session::Session;
use crate::parse;
use crate::variable;

const EXAMPLES: &str = "\
Hooks run first, and are undone if anything fails before the tenant is created. Repeating the command finishes an interrupted run, and changes nothing after one that was finished.

Examples:
  only1mcp ctl tenant provision acme --template professional --dry-run
  only1mcp ctl tenant provision acme --template starter --skip allocate_ip_range,send_welcome_email,schedule_onboarding_call
  only1mcp ctl tenant provision acme --template professional -f tenant-provisioning.yaml --hooks hooks \\
      --admin-email ann@acme.example --mail-server smtps://mail.example.com --mail-from mcp@example.com";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ProvisionArgs {
    #[command(flatten)]
    options: Options,
    #[command(flatten, next_help_heading = "Template overrides")]
    fields: TenantFields,
}

#[derive(Args, Debug)]
pub(super) struct Options {
    /// The new tenant's id: a-z, 0-9 and `-`.
    #[arg(value_parser = |id: &str| TenantId::new(id).map(|_| id.to_owned()).map_err(|why| why.to_string()))]
    pub(super) id: String,
    /// A template of the file; the built-in one has unlimited, starter, professional and enterprise.
    #[arg(long, value_name = "NAME", required_unless_present = "undo")]
    template: Option<String>,
    /// Templates and steps, instead of the built-in tenant-provisioning.yaml.
    #[arg(short, long, env = variable("ONLY1MCP_PROVISIONING"))]
    file: Option<PathBuf>,
    /// A directory of executables, each named after the action that it performs.
    #[arg(long, value_name = "DIR", env = variable("ONLY1MCP_HOOKS"))]
    pub(super) hooks: Option<PathBuf>,
    /// The timeout of hooks whose action does not set one.
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = timeout_ms)]
    hook_timeout: u64,
    /// An action to skip. May be repeated or separated by commas.
    #[arg(long, value_name = "ACTION", value_delimiter = ',')]
    pub(super) skip: Vec<String>,
    /// Only show and validate the planned actions.
    #[arg(long)]
    dry_run: bool,
    /// Undo the hooks of an interrupted run, instead of finishing it.
    #[arg(long, conflicts_with = "dry_run")]
    undo: bool,
    /// Do not wait for a run that was killed: you know that it and its hook have ended.
    #[arg(long)]
    pub(super) take_over: bool,
    /// The id of the first administrator.
    #[arg(long, value_name = "ID", default_value = "admin")]
    pub(super) admin: String,
    /// The first administrator's email address.
    #[arg(long, value_name = "ADDRESS", value_parser = mail_address)]
    pub(super) admin_email: Option<String>,
    /// Also print an API key of the administrator with this lifetime, such as 7d. It is not passed to hooks or sent by
    /// email.
    #[arg(long, value_name = "DURATION", value_parser = key_lifetime)]
    pub(super) admin_key: Option<u64>,
    /// Where people reach the gateway, as https://HOST. By default the custom domain, or else a node.
    #[arg(long, value_name = "URL", value_parser = origin, env = variable("ONLY1MCP_ADDRESS"))]
    pub(super) address: Option<String>,
    /// The admin address of a physical tenant's cluster, where its administrator is created.
    #[arg(long, value_name = "URL")]
    pub(super) dedicated_endpoint: Option<String>,
    /// The authority that signed that cluster's certificates.
    #[arg(long, value_name = "FILE")]
    pub(super) dedicated_ca: Option<PathBuf>,
    /// A file with the API key of an operator of that cluster.
    #[arg(long, value_name = "FILE")]
    pub(super) dedicated_key_file: Option<PathBuf>,
    #[command(flatten)]
    pub(super) mail: MailArgs,
}

impl Options {
    pub(super) fn hook(&self, recipe: &Recipe, action: &str) -> anyhow::Result<Option<Hook>> {
        let own = recipe.actions.iter().find(|one| one.name == action).and_then(|one| one.timeout_ms);
        Hook::find(self.hooks.as_deref(), action, own.unwrap_or(self.hook_timeout))
    }
}

/// No time at all would mean a key that never expires.
fn key_lifetime(text: &str) -> Result<u64, String> {
    parse::duration(text)
        .and_then(|ms| if ms > 0 { Ok(ms) } else { Err("must be longer than zero".to_owned()) })
}

pub(super) async fn run(
    session: &Session,
    ProvisionArgs { options, fields }: ProvisionArgs,
) -> anyhow::Result<()> {
    let id = &options.id;
    let recipe = load_recipe(options.file.as_deref())?;
    let mut journal = Journal::read(session, id).await?;
    let found = ExistingTenant::read(session, id).await?;
    let Some(name) = options.template.as_deref().filter(|_| !options.undo) else {
        return undo::command(session, (&recipe, &options), journal, found).await;
    };
    let template = recipe.template(name)?;
    match &found {
        ExistingTenant::Other => {
            bail!("the id {id} is taken by a tenant that was not provisioned, or is closed (ALREADY_EXISTS)")
        }
        ExistingTenant::Provisioned(stored) if !journal.is_old => {
            return compare(session, stored, template, fields);
        }
        ExistingTenant::Provisioned(_) | ExistingTenant::Nothing => {}
    }
    let is_made = matches!(found, ExistingTenant::Provisioned(_));
    let order = TenantSpec::new(new_tenant(session, id, template, fields).await?, &options)?;
    let plan = Plan::new(&recipe, &options, &order)?;
    if options.dry_run {
        session.printer.list(&COLUMNS, plan.rows())?;
    }
    plan.check(&options, &order)?;
    if journal.is_old {
        let earlier = &journal.progress;
        let is_planned = |begun: &String| plan.hooks(false).any(|hook| hook.action == *begun);
        ensure!(
            earlier.template == name && (is_made || earlier.begun.iter().all(is_planned)),
            "a run with the template {} and the hooks [{}] is not finished: repeat that one, or use --undo (PROVISIONING_REFUSED)",
            earlier.template,
            earlier.begun.join(", ")
        );
        eprintln!("an earlier run for {id} is not finished");
    }
    name.clone_into(&mut journal.progress.template);
    let mut run = Run { session, options: &options, plan: &plan, order, journal, is_made };
    let checked = Box::pin(run.check()).await;
    checked.map_err(|failure| anyhow!("nothing was started: {} (PROVISIONING_REFUSED)", why(&failure)))?;
    if options.dry_run { Ok(()) } else { Box::pin(run.carry_out(&recipe)).await }
}

/// Reads the file, or else the built-in one.
fn load_recipe(file: Option<&Path>) -> anyhow::Result<Recipe> {
    let Some(file) = file else { return Recipe::built_in() };
    let text = only1mcp_text::read(file).map_err(|why| anyhow!("{why} (PROVISIONING_FILE)"))?;
    Recipe::parse(&text).map_err(|why| anyhow!("{}: {why:#} (PROVISIONING_FILE)", file.display()))
}

async fn new_tenant(
    session: &Session,
    id: &str,
    template: &Template,
    fields: TenantFields,
) -> anyhow::Result<m::Tenant> {
    let tiers = session.call_once(pb::ListTemplatesRequest {}).await?;
    let mut tenant = template.new_tenant(id, &tiers)?;
    fields.set(&mut tenant)?;
    Ok(tenant)
}

/// A finished tenant stays as it is. Errors: its tier, its isolation, or what a flag says is otherwise.
fn compare(
    session: &Session,
    stored: &m::Tenant,
    template: &Template,
    fields: TenantFields,
) -> anyhow::Result<()> {
    let (id, mut stored) = (&stored.id, stored.clone());
    stored.cost_tags.get_or_insert_default();
    let mut wanted = m::Tenant { tier: template.tier().into(), ..stored.clone() };
    if mode(&stored).map(discriminant) != Some(discriminant(&template.isolation(id))) {
        wanted.isolation_mode = Some(m::IsolationMode { mode: Some(template.isolation(id)) });
    }
    fields.set(&mut wanted)?;
    if mode(&stored).map(discriminant) == mode(&wanted).map(discriminant)
        && super::isolation::missing_flags(&wanted).is_some()
    {
        wanted.isolation_mode.clone_from(&stored.isolation_mode);
    }
    let (stored, wanted) = (settings(stored), settings(wanted));
    let all = wanted.as_object().into_iter().flatten();
    let differing: Vec<&str> =
        all.filter(|(name, value)| stored.get(name) != Some(value)).map(|(name, _)| name.as_str()).collect();
    ensure!(
        differing.is_empty(),
        "tenant {id} was provisioned before, and differs in {}: `ctl tenant update` changes it (ALREADY_EXISTS)",
        differing.join(", ")
    );
    session.printer.done(
        &format!("tenant {id} was provisioned before: nothing to do"),
        &json!({"tenant": id, "changed": false}),
    )
}

/// The tenant as `ctl tenant show` has it.
pub(super) fn settings(tenant: m::Tenant) -> Value {
    let mut shown = to_json(&pb::TenantRecord { tenant: Some(tenant), ..Default::default() });
    let of_store = [
        "status",
        "created_at",
        "updated_at",
        "revision",
        "storage_bytes",
        "not_enforced",
        "not_enforced_count",
    ];
    if let Some(fields) = shown.as_object_mut() {
        fields.retain(|name, _| !of_store.contains(&name.as_str()));
    }
    shown
}
