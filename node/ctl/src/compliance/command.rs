//! The subcommands of `ctl compliance`.

use clap::Subcommand;

use crate::client::session::Session;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// List and run the SQL reports of the tenant's frameworks.
    #[command(subcommand)]
    Report(super::report::Command),
    /// Lists the controls that the tenant's frameworks declare, with their numbers in each standard.
    Frameworks(super::report::ListArgs),
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Report(command) => Box::pin(super::report::run(session, command)).await,
        Command::Frameworks(args) => Box::pin(super::report::frameworks(session, args)).await,
    }
}
