//! The subcommands of `only1mcp ctl`, and their dispatch to the module of each service.

use std::pin::Pin;
use std::process::ExitCode;

use clap::{Args, Subcommand};

use crate::access::{deny, grant, restriction, role};
use crate::approval::ask;
use crate::client::session::{Connection, Session};
use crate::client::wrong_port;
use crate::identity::{key, login, principal, provider, subject, whoami};
use crate::integrations::{alert, decoy, sink, webhook};
use crate::output::Output;
use crate::reports::{dashboard, schedule};
use crate::{
    approval, audit, backup, budget, cluster, connect, cost, decide, error, import, price, records,
    statement, tenant, upstream,
};

/// Administer a cluster.
#[derive(Args, Debug)]
pub struct CtlArgs {
    #[command(flatten)]
    connection: Connection,
    /// Output format.
    #[arg(long, global = true, value_enum, default_value_t, help_heading = "Connection")]
    output: Output,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    #[command(flatten)]
    Records(records::Command),
    /// Turn the MCP servers of another product into a file of records. Needs no cluster.
    Import(import::ImportArgs),
    /// Members, join tokens, settings.
    #[command(subcommand)]
    Cluster(cluster::Command),
    /// Tenants: the boundaries of isolation.
    #[command(subcommand)]
    Tenant(Box<tenant::Command>),
    /// Users and service accounts.
    #[command(subcommand)]
    Principal(principal::Command),
    /// Identity providers, where people log in.
    #[command(subcommand)]
    Provider(provider::Command),
    /// Personal data: show, export, hold and erase it.
    #[command(subcommand)]
    Subject(subject::Command),
    /// Generations of the keys that encrypt personal data.
    #[command(subcommand)]
    Erasure(subject::ErasureCommand),
    /// API keys.
    #[command(subcommand)]
    Key(key::Command),
    /// Roles: named sets of permissions.
    #[command(subcommand)]
    Role(role::Command),
    /// Grants: who has which role.
    #[command(subcommand)]
    Grant(grant::Command),
    /// Tool restrictions: tools for members of certain roles only.
    #[command(subcommand)]
    Restriction(restriction::Command),
    /// Explicit denies, which win over everything.
    #[command(subcommand)]
    Deny(deny::Command),
    /// Inspection rules: find patterns, secrets and invalid arguments in calls. Try rules, and list their findings.
    #[command(subcommand, after_help = crate::inspection::EXAMPLE)]
    Inspection(crate::inspection::Command),
    /// Flow rules: label tools, and see which keys have read untrusted or private content.
    #[command(subcommand, after_help = crate::flow::EXAMPLE)]
    Flow(crate::flow::Command),
    /// Approvals: decide pending requests, or request a role or a tool.
    #[command(subcommand)]
    Approval(approval::Command),
    /// In an emergency, take a temporary role immediately. It is recorded as a critical event.
    BreakGlass(ask::BreakGlassArgs),
    /// Budgets, and the usage of every limit.
    #[command(subcommand)]
    Budget(budget::Command),
    /// Webhooks: addresses that receive events about budgets.
    #[command(subcommand)]
    Webhook(webhook::Command),
    /// Prices, metering, discounts and exchange rates.
    #[command(subcommand)]
    Price(price::Command),
    /// Cost reports, forecasts, attribution, records and corrections.
    #[command(subcommand)]
    Cost(Box<cost::Command>),
    /// Query costs, the audit trail, principals and grants with SQL.
    Sql(Box<crate::sql::SqlArgs>),
    /// Chargeback: close months, and get a statement for each cost center.
    #[command(subcommand)]
    Statement(statement::Command),
    /// Dashboards: charts and tables of SQL queries.
    #[command(subcommand)]
    Dashboard(dashboard::Command),
    /// Schedules: reports that are delivered by mail, chat or to a bucket.
    #[command(subcommand)]
    Schedule(schedule::Command),
    /// MCP servers behind the gateway.
    #[command(subcommand)]
    Upstream(upstream::Command),
    /// List the tools that the gateway offers you.
    Tools(upstream::call::ToolsArgs),
    /// Call a tool as yourself. It is authorized, charged and audited like a call of an MCP client.
    Call(upstream::call::CallArgs),
    /// Calls, refusals, errors and latency of up to 30 days, on all nodes.
    Traffic(crate::traffic::TrafficArgs),
    /// Prints the configuration with which an MCP client reaches the gateway.
    Connect(connect::ConnectArgs),
    /// Ask whether a request would be allowed, and why.
    #[command(subcommand)]
    Decide(decide::Command),
    /// Test, rehearse and check a policy before it is applied.
    #[command(subcommand)]
    Policy(Box<crate::policy::Command>),
    /// The audit trail.
    #[command(subcommand)]
    Audit(audit::Command),
    /// The recorded arguments and results of calls.
    #[command(subcommand)]
    Recording(crate::recording::Command),
    /// Evidence for auditors: controls, reports, evidence packs, access reviews, personal data and incidents.
    #[command(subcommand)]
    Compliance(Box<crate::compliance::Command>),
    /// Sinks: destinations of the audit trail and of alert notifications.
    #[command(subcommand)]
    Sink(sink::Command),
    /// Alerts: their firing instances, and replays over the audit trail.
    #[command(subcommand)]
    Alert(alert::Command),
    /// Decoys: tools and keys whose use is a sign of intrusion.
    #[command(subcommand)]
    Decoy(decoy::Command),
    /// Backups of the whole cluster, in a directory.
    #[command(subcommand)]
    Backup(backup::Command),
    /// Log in at your company's provider, to administer without a key.
    Login(login::LoginArgs),
    /// Log out.
    Logout,
    /// Shows the principal that these credentials belong to.
    Whoami,
}

/// Runs one command, and returns success only if the command did what was asked. The future is boxed so that its code
/// is generated once, in this package, and not in the binary for each kind of runtime.
pub fn run(args: CtlArgs) -> Pin<Box<dyn Future<Output = ExitCode>>> {
    Box::pin(async move {
        let connection = args.connection.clone();
        match dispatch(args).await {
            Ok(()) => ExitCode::SUCCESS,
            Err(failure) => {
                error::print(&failure);
                if let Some(hint) = wrong_port::hint(&connection, &failure).await {
                    eprintln!("  hint: {hint}");
                }
                ExitCode::FAILURE
            }
        }
    })
}

async fn dispatch(args: CtlArgs) -> anyhow::Result<()> {
    let command = match args.command {
        // Some backup commands need no server, and some connect to another node.
        Command::Backup(command) => {
            return Box::pin(backup::run(&args.connection, args.output, command)).await;
        }
        Command::Records(records::Command::Schema) => return records::print_schema(),
        Command::Statement(statement::Command::Template) => return statement::print_template(),
        Command::Import(file) => return import::run(args.output, &file),
        Command::Login(args_of_login) => {
            return Box::pin(login::login(&args.connection, &args_of_login)).await;
        }
        Command::Logout => return Box::pin(login::logout(&args.connection)).await,
        Command::Connect(client) => {
            return Box::pin(connect::run(&args.connection, args.output, client)).await;
        }
        Command::Inspection(command) => {
            return Box::pin(crate::inspection::run(&args.connection, args.output, command)).await;
        }
        command => command,
    };
    let session = Session::open(&args.connection, args.output).await?;
    match command {
        Command::Backup(_)
        | Command::Connect(_)
        | Command::Import(_)
        | Command::Inspection(_)
        | Command::Login(_)
        | Command::Logout => Ok(()),
        Command::Records(command) => Box::pin(records::run(&session, command)).await,
        Command::Cluster(command) => cluster::run(&session, command).await,
        Command::Tenant(command) => Box::pin(tenant::run(&session, *command)).await,
        Command::Principal(command) => principal::run(&session, command).await,
        Command::Provider(command) => provider::run(&session, command).await,
        Command::Subject(command) => Box::pin(subject::run(&session, command)).await,
        Command::Erasure(command) => subject::run_erasure(&session, command).await,
        Command::Key(command) => key::run(&session, command).await,
        Command::Role(command) => role::run(&session, command).await,
        Command::Grant(command) => grant::run(&session, command).await,
        Command::Restriction(command) => restriction::run(&session, command).await,
        Command::Deny(command) => deny::run(&session, command).await,
        Command::Flow(command) => Box::pin(crate::flow::run(&session, command)).await,
        Command::Approval(command) => Box::pin(approval::run(&session, command)).await,
        Command::BreakGlass(args) => Box::pin(ask::break_glass(&session, args)).await,
        Command::Budget(command) => Box::pin(budget::run(&session, command)).await,
        Command::Webhook(command) => Box::pin(webhook::run(&session, command)).await,
        Command::Price(command) => Box::pin(price::run(&session, command)).await,
        Command::Cost(command) => Box::pin(cost::run(&session, *command)).await,
        Command::Sql(query) => Box::pin(crate::sql::run(&session, *query)).await,
        Command::Statement(command) => Box::pin(statement::run(&session, command)).await,
        Command::Dashboard(command) => Box::pin(dashboard::run(&session, command)).await,
        Command::Schedule(command) => Box::pin(schedule::run(&session, command)).await,
        Command::Upstream(command) => Box::pin(upstream::run(&args.connection, &session, command)).await,
        Command::Tools(args) => Box::pin(upstream::call::list(&session, args)).await,
        Command::Call(args) => Box::pin(upstream::call::call(&session, args)).await,
        Command::Traffic(args) => Box::pin(crate::traffic::run(&session, args)).await,
        Command::Decide(command) => decide::run(&session, command).await,
        Command::Policy(command) => Box::pin(crate::policy::run(&args.connection, &session, *command)).await,
        Command::Audit(command) => audit::run(&session, command).await,
        Command::Recording(command) => Box::pin(crate::recording::run(&session, command)).await,
        Command::Compliance(command) => Box::pin(crate::compliance::run(&session, *command)).await,
        Command::Sink(command) => Box::pin(sink::run(&session, command)).await,
        Command::Alert(command) => Box::pin(alert::run(&session, command)).await,
        Command::Decoy(command) => Box::pin(decoy::run(&session, command)).await,
        Command::Whoami => whoami::run(&session).await,
    }
}
