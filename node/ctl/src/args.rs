//! The subcommands of `only1mcp ctl`, and their dispatch to the module of each service.

use std::pin::Pin;
use std::process::ExitCode;

use clap::{Args, Subcommand};
use only1::login::{Audience, LoginArgs};
use only1::token::TokenArgs;

use crate::access::{deny, grant, restriction, role};
use crate::approval::ask;
use crate::client::session::{Connection, Session};
use crate::client::wrong_port;
use crate::conventions::{Invocation, Lazy};
use crate::identity::{key, login, principal, provider, subject, whoami};
use crate::integrations::{alert, decoy, secret, sink, webhook};
use crate::output::{Output, Printer};
use crate::reports::{dashboard, schedule};
use crate::{
    approval, audit, backup, budget, cluster, connect, cost, decide, error, import, price, records,
    statement, tenant, upstream,
};

/// Administer a cluster: its tools, models, people and budgets.
#[derive(Args, Debug)]
pub struct CtlArgs {
    #[command(flatten)]
    connection: Connection,
    /// Output format.
    #[arg(short, long, global = true, value_enum, default_value_t, help_heading = "Connection")]
    output: Output,
    #[command(subcommand)]
    invocation: Invocation,
}

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    #[command(flatten)]
    Records(records::Command),
    /// Convert another product's configuration into a file of records.
    ///
    /// Needs no cluster.
    Import(import::ImportArgs),
    /// Members, join tokens, upgrades and settings.
    #[command(subcommand)]
    Cluster(Lazy<cluster::Command>),
    /// Tenants, their quotas and their isolation.
    #[command(subcommand)]
    Tenant(Lazy<Box<tenant::Command>>),
    /// People and service accounts: create, invite and offboard them.
    #[command(subcommand)]
    Principal(Lazy<principal::Command>),
    /// Groups, and the tools and models that their members get.
    #[command(subcommand)]
    Group(Lazy<crate::identity::group::Command>),
    /// Identity providers, where people log in.
    #[command(subcommand)]
    Provider(Lazy<provider::Command>),
    /// Personal data: show, export, hold and erase it.
    #[command(subcommand)]
    Subject(Lazy<subject::Command>),
    /// Generations of the keys that encrypt personal data.
    #[command(subcommand)]
    Erasure(Lazy<subject::ErasureCommand>),
    /// API keys.
    #[command(subcommand)]
    Key(Lazy<key::Command>),
    /// Roles: named sets of permissions.
    #[command(subcommand)]
    Role(Lazy<role::Command>),
    /// Grants: who has which role.
    #[command(subcommand)]
    Grant(Lazy<grant::Command>),
    /// Tool restrictions: tools for members of certain roles only.
    #[command(subcommand)]
    Restriction(Lazy<restriction::Command>),
    /// Deny rules, which override every permission.
    #[command(subcommand)]
    Deny(Lazy<deny::Command>),
    /// Inspection rules for secrets, patterns and invalid arguments.
    #[command(subcommand, after_help = crate::inspection::EXAMPLE)]
    Inspection(Lazy<crate::inspection::Command>),
    /// Tool labels, and keys that read untrusted or private content.
    #[command(subcommand, after_help = crate::flow::EXAMPLE)]
    Flow(Lazy<crate::flow::Command>),
    /// Approve or reject requests, or request a role or a tool.
    #[command(subcommand)]
    Approval(Lazy<approval::Command>),
    /// Assume a temporary role in an emergency.
    ///
    /// The role takes effect immediately, and its use is recorded as a critical event.
    BreakGlass(ask::BreakGlassArgs),
    /// Budgets, and the usage of every limit.
    #[command(subcommand)]
    Budget(Lazy<budget::Command>),
    /// References to secrets in Vault and AWS Secrets Manager.
    #[command(subcommand)]
    Secret(Lazy<secret::Command>),
    /// Webhooks for budget events.
    #[command(subcommand)]
    Webhook(Lazy<webhook::Command>),
    /// Prices, metering, discounts and exchange rates.
    #[command(subcommand)]
    Price(Lazy<price::Command>),
    /// Cost reports, forecasts, attribution, records and corrections.
    #[command(subcommand)]
    Cost(Lazy<Box<cost::Command>>),
    /// Query costs, the audit trail, principals and grants with SQL.
    Sql(Box<crate::sql::SqlArgs>),
    /// Monthly chargeback statements for cost centers.
    #[command(subcommand)]
    Statement(Lazy<statement::Command>),
    /// Dashboards: charts and tables of SQL queries.
    #[command(subcommand)]
    Dashboard(Lazy<dashboard::Command>),
    /// Scheduled reports, delivered by email, chat or to a bucket.
    #[command(subcommand)]
    Schedule(Lazy<schedule::Command>),
    /// Upstreams: the MCP servers and HTTP APIs behind the gateway.
    #[command(subcommand)]
    Upstream(Lazy<upstream::Command>),
    /// Model providers, their models, and aliases.
    #[command(subcommand, after_help = crate::model::EXAMPLE)]
    Model(Lazy<crate::model::Command>),
    /// List the tools that the gateway offers you.
    Tools(upstream::call::ToolsArgs),
    /// Call a tool as yourself.
    ///
    /// The call is authorized, charged and audited like one from an MCP client.
    Call(upstream::call::CallArgs),
    /// Show calls, refusals, errors and latency for up to 30 days.
    Traffic(crate::traffic::TrafficArgs),
    /// Print the configuration for an MCP client or a model client.
    Connect(connect::ConnectArgs),
    /// Run a command with a short-lived credential and its own budget.
    ///
    /// It has at most your rights, only calls tools and models, and ends with the command.
    Run(crate::run::start::RunArgs),
    /// List and stop runs.
    #[command(subcommand)]
    Runs(Lazy<crate::run::list::Command>),
    /// Ask whether a request would be allowed, and why.
    #[command(subcommand)]
    Decide(Lazy<decide::Command>),
    /// Test, rehearse and check a policy before it is applied.
    #[command(subcommand)]
    Policy(Lazy<Box<crate::policy::Command>>),
    /// Query, export and verify the audit trail.
    #[command(subcommand)]
    Audit(Lazy<audit::Command>),
    /// The recorded arguments and results of calls.
    #[command(subcommand)]
    Recording(Lazy<crate::recording::Command>),
    /// Controls, evidence packs, access reviews and incidents.
    #[command(subcommand)]
    Compliance(Lazy<Box<crate::compliance::Command>>),
    /// Sinks, which receive audit events, alerts and reports.
    #[command(subcommand)]
    Sink(Lazy<sink::Command>),
    /// Alerts and their firing instances.
    #[command(subcommand)]
    Alert(Lazy<alert::Command>),
    /// Decoys: tools and keys whose use is a sign of intrusion.
    #[command(subcommand)]
    Decoy(Lazy<decoy::Command>),
    /// Cluster backups, in a directory or a bucket.
    #[command(subcommand)]
    Backup(Lazy<backup::Command>),
    /// Log in through your identity provider, without an API key.
    Login(LoginArgs),
    /// Print a short-lived token of your login, for tools and models.
    ///
    /// It cannot administer. `ctl connect --token` makes a coding agent run this command. Inside a run, it prints the
    /// run's credential.
    Token {
        #[command(flatten)]
        args: TokenArgs,
        #[command(flatten)]
        gateway: login::GatewayArgs,
    },
    /// Log out.
    Logout(login::GatewayArgs),
    /// Show the principal that you are authenticated as.
    Whoami,
}

/// Runs one command, and returns success only if the command did what was asked. The future is boxed so that its code
/// is generated once, in this package, and not in the binary for each kind of runtime.
pub fn run(args: CtlArgs) -> Pin<Box<dyn Future<Output = ExitCode>>> {
    Box::pin(async move {
        let connection = args.connection.clone();
        match exit_status(args).await {
            Ok(status) => ExitCode::from(status),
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

async fn exit_status(args: CtlArgs) -> anyhow::Result<u8> {
    match args.invocation.command {
        Command::Run(run) => Box::pin(crate::run::start::run(&args.connection, args.output, run)).await,
        _ => dispatch(args).await.map(|()| 0),
    }
}

async fn dispatch(args: CtlArgs) -> anyhow::Result<()> {
    if let Some(tenant) = &args.invocation.default_tenant {
        tenant.check()?;
    }
    let printer = Printer::new(args.output);
    let command = match args.invocation.command {
        // Some backup commands need no server, and some connect to another node.
        Command::Backup(Lazy(command)) => {
            return Box::pin(backup::run(&args.connection, args.output, command)).await;
        }
        Command::Records(records::Command::Schema) => return records::print_schema(),
        Command::Statement(Lazy(statement::Command::Template)) => return statement::print_template(),
        Command::Import(file) => return import::run(args.output, &file),
        Command::Login(login) => {
            let (options, endpoints) = (args.connection.client_options(None)?, args.connection.endpoints());
            return only1::login::login(&options, &printer, &login, Audience::Administration, endpoints);
        }
        Command::Logout(gateway) => {
            return only1::login::logout(&args.connection.client_options(gateway.url)?, &printer);
        }
        Command::Token { args: token, gateway } => {
            return only1::token::print(&args.connection.client_options(gateway.url)?, &printer, &token);
        }
        Command::Connect(client) => {
            return Box::pin(connect::run(&args.connection, args.output, client)).await;
        }
        Command::Inspection(Lazy(command)) => {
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
        | Command::Logout(_)
        | Command::Run(_)
        | Command::Token { .. } => Ok(()),
        Command::Runs(Lazy(command)) => Box::pin(crate::run::list::run(&session, command)).await,
        Command::Records(command) => Box::pin(records::run(&session, command)).await,
        Command::Cluster(Lazy(command)) => cluster::run(&session, command).await,
        Command::Tenant(Lazy(command)) => Box::pin(tenant::run(&session, *command)).await,
        Command::Principal(Lazy(command)) => principal::run(&session, command).await,
        Command::Group(Lazy(command)) => crate::identity::group::run(&session, command).await,
        Command::Provider(Lazy(command)) => provider::run(&session, command).await,
        Command::Subject(Lazy(command)) => Box::pin(subject::run(&session, command)).await,
        Command::Erasure(Lazy(command)) => subject::run_erasure(&session, command).await,
        Command::Key(Lazy(command)) => key::run(&session, command).await,
        Command::Role(Lazy(command)) => role::run(&session, command).await,
        Command::Grant(Lazy(command)) => grant::run(&session, command).await,
        Command::Restriction(Lazy(command)) => restriction::run(&session, command).await,
        Command::Deny(Lazy(command)) => deny::run(&session, command).await,
        Command::Flow(Lazy(command)) => Box::pin(crate::flow::run(&session, command)).await,
        Command::Approval(Lazy(command)) => Box::pin(approval::run(&session, command)).await,
        Command::BreakGlass(args) => Box::pin(ask::break_glass(&session, args)).await,
        Command::Budget(Lazy(command)) => Box::pin(budget::run(&session, command)).await,
        Command::Secret(Lazy(command)) => Box::pin(secret::run(&session, command)).await,
        Command::Webhook(Lazy(command)) => Box::pin(webhook::run(&session, command)).await,
        Command::Price(Lazy(command)) => Box::pin(price::run(&session, command)).await,
        Command::Cost(Lazy(command)) => Box::pin(cost::run(&session, *command)).await,
        Command::Sql(query) => Box::pin(crate::sql::run(&session, *query)).await,
        Command::Statement(Lazy(command)) => Box::pin(statement::run(&session, command)).await,
        Command::Dashboard(Lazy(command)) => Box::pin(dashboard::run(&session, command)).await,
        Command::Schedule(Lazy(command)) => Box::pin(schedule::run(&session, command)).await,
        Command::Upstream(Lazy(command)) => {
            Box::pin(upstream::run(&args.connection, &session, command)).await
        }
        Command::Model(Lazy(command)) => Box::pin(crate::model::run(&session, command)).await,
        Command::Tools(args) => Box::pin(upstream::call::list(&session, args)).await,
        Command::Call(args) => Box::pin(upstream::call::call(&session, args)).await,
        Command::Traffic(args) => Box::pin(crate::traffic::run(&session, args)).await,
        Command::Decide(Lazy(command)) => decide::run(&session, command).await,
        Command::Policy(Lazy(command)) => {
            Box::pin(crate::policy::run(&args.connection, &session, *command)).await
        }
        Command::Audit(Lazy(command)) => audit::run(&session, command).await,
        Command::Recording(Lazy(command)) => Box::pin(crate::recording::run(&session, command)).await,
        Command::Compliance(Lazy(command)) => Box::pin(crate::compliance::run(&session, *command)).await,
        Command::Sink(Lazy(command)) => Box::pin(sink::run(&session, command)).await,
        Command::Alert(Lazy(command)) => Box::pin(alert::run(&session, command)).await,
        Command::Decoy(Lazy(command)) => Box::pin(decoy::run(&session, command)).await,
        Command::Whoami => whoami::run(&session).await,
    }
}
