//! The subcommands of `ctl compliance`.

use clap::Subcommand;

use crate::client::session::Session;

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Runs the checks, and shows each control as met, not met (with the remedy) or outside the gateway.
    Status(super::status::StatusArgs),
    /// Attach evidence from outside the gateway to controls, such as a penetration test.
    #[command(subcommand)]
    Evidence(super::evidence::Command),
    /// Writes the evidence pack of a framework and period, which an auditor can verify offline.
    Export(super::pack::ExportArgs),
    /// Lists who accessed the data of one patient or customer, when, and for which purpose.
    DataAccess(super::data_access::AccessArgs),
    /// Lists where detectors have found health data or personal data that is not declared.
    Undeclared(super::data_access::UndeclaredArgs),
    /// Investigate a leaked key or a breach, with its legal hold, ticket and 72-hour deadline.
    #[command(subcommand)]
    Incident(super::incident::Command),
    /// Shows the record of processing (GDPR, article 30), or writes it to a file.
    #[command(after_help = super::privacy::PROCESSING_HELP)]
    Processing(super::privacy::ReportArgs),
    /// Shows the input for a data protection impact assessment (GDPR, article 35), or writes it to a file.
    #[command(after_help = super::privacy::IMPACT_HELP)]
    Impact(super::privacy::ReportArgs),
    /// Have reviewers keep or revoke grants, in recurring campaigns.
    #[command(subcommand)]
    Review(super::review::Command),
    /// List and run the SQL reports of the tenant's frameworks.
    #[command(subcommand)]
    Report(super::report::Command),
    /// Lists the controls that the tenant's frameworks declare, with their numbers in each standard.
    Frameworks(super::report::ListArgs),
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::DataAccess(args) => Box::pin(super::data_access::access(session, args)).await,
        Command::Undeclared(args) => Box::pin(super::data_access::undeclared(session, args)).await,
        Command::Incident(command) => Box::pin(super::incident::run(session, command)).await,
        Command::Export(args) => Box::pin(super::pack::run(session, args)).await,
        Command::Status(args) => Box::pin(super::status::run(session, args)).await,
        Command::Evidence(command) => Box::pin(super::evidence::run(session, command)).await,
        Command::Processing(args) => Box::pin(super::privacy::processing(session, args)).await,
        Command::Impact(args) => Box::pin(super::privacy::impact(session, args)).await,
        Command::Review(command) => Box::pin(super::review::run(session, command)).await,
        Command::Report(command) => Box::pin(super::report::run(session, command)).await,
        Command::Frameworks(args) => Box::pin(super::report::frameworks(session, args)).await,
    }
}
