//! The subcommands of `ctl inspection`.

use anyhow::Context as _;
use clap::Subcommand;
use only1mcp_client::inspection::RuleSet;

use super::{exemptions, findings, rules, trial};
use crate::client::session::{Connection, Session};
use crate::conventions::verbs::create_only;
use crate::output::{Output, line};
use crate::record::{DeleteArgs, TenantArgs};

pub(super) const ACTIONS: [&str; 4] = ["observe", "mask", "require_approval", "refuse"];
pub(super) const PLACES: [&str; 4] = ["arguments", "results", "errors", "progress"];

pub(crate) const EXAMPLE: &str = "Example: see where secrets pass through tools, then mask them.
  only1mcp ctl inspection set secrets --detector secrets --action observe
  only1mcp ctl inspection findings --rule secrets
  only1mcp ctl inspection set secrets --detector secrets --action mask";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a rule. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only))]
    Create(Box<rules::SetArgs>),
    /// Creates or replaces a rule. Files for `ctl apply` can also hold custom detectors.
    Set(Box<rules::SetArgs>),
    /// Lists the tenant's rules, in the order in which they run.
    List(TenantArgs),
    /// Deletes a rule and its exemptions.
    Delete(DeleteArgs),
    /// Shows what rules would do with a text or a JSON value. The sample stays on this machine.
    #[command(after_help = trial::EXAMPLE)]
    Try(Box<trial::TryArgs>),
    /// Lists what rules have found in calls, the newest first.
    Findings(Box<findings::FindingsArgs>),
    /// Exempts a value or a finding from a rule, to stop a false alarm.
    #[command(subcommand, after_help = exemptions::EXAMPLE)]
    Exemption(exemptions::Command),
    /// Prints a file of recommended rules, for `ctl apply`.
    Recommended {
        /// `strict` also masks development passwords and secrets in prompts, and refuses text that quotes an attack.
        #[arg(long, default_value = "recommended", value_parser = RuleSet::ALL.map(RuleSet::name))]
        set: String,
    },
}

/// Connects only for the commands that need a server.
pub(crate) async fn run(connection: &Connection, output: Output, command: Command) -> anyhow::Result<()> {
    let open = || Box::pin(Session::open(connection, output));
    match command {
        Command::Recommended { set } => {
            line(RuleSet::parse(&set).context("--set is not known")?.file().trim_end())
        }
        Command::Try(args) => Box::pin(trial::run(connection, output, *args)).await,
        Command::Create(args) | Command::Set(args) => Box::pin(rules::set(&open().await?, *args)).await,
        Command::List(TenantArgs { tenant }) => Box::pin(rules::list(&open().await?, &tenant)).await,
        Command::Delete(args) => Box::pin(open().await?.delete_record(rules::KIND, args)).await,
        Command::Exemption(command) => Box::pin(exemptions::run(&open().await?, command)).await,
        Command::Findings(args) => Box::pin(findings::run(&open().await?, *args)).await,
    }
}
