//! `ctl policy`: what a policy, or a change of it, does, before it is applied. Nothing here changes a record.

mod cases;
mod lint;
mod observed;
mod rehearse;
mod trail;

use clap::Subcommand;

pub(crate) use self::cases::require_tests;
use crate::client::session::{Connection, Session};

#[derive(Subcommand, Debug)]
pub(super) enum Command {
    /// Runs the test cases in files, and fails unless each has the expected decision.
    Test(cases::TestArgs),
    /// Lists each decision in the audit trail that a change would alter.
    Rehearse(rehearse::RehearseArgs),
    /// Warns of contradictions, rules without effect and patterns that match nothing known.
    Lint(lint::LintArgs),
    /// Summarizes the calls that observe-only rules would have denied.
    Observed(observed::ObservedArgs),
}

pub(super) async fn run(connection: &Connection, session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Test(args) => cases::test(session, args).await,
        Command::Rehearse(args) => rehearse::rehearse(connection, session, args).await,
        Command::Lint(args) => lint::lint(session, args).await,
        Command::Observed(args) => observed::observed(connection, session, args).await,
    }
}
