//! The command line `only1mcp <command>`: its subcommands, and the function that runs each.

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::ExitCode;
use std::sync::LazyLock;

use clap::{CommandFactory as _, Parser, Subcommand};
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use tokio::time::{Duration, sleep, timeout};

use crate::config::NodeConfig;
use crate::serve::control::{ControlAnswer, ControlRequest};
use crate::serve::signals::{Hangups, without_reload};
use crate::{audit_verify, confine, ctl, demo, dev, doctor, keys, offline, pki, print, serve, witness};

/// How long `init` waits for the node to become ready after printing the key.
const READY: Duration = Duration::from_secs(10);

static VERSION: LazyLock<String> =
    LazyLock::new(|| format!("{} (feature level {FEATURE_LEVEL_MAX})", env!("CARGO_PKG_VERSION")));

/// A clustered gateway for MCP tools and models: authenticates callers, authorizes each call by role, and records it
/// in the audit trail.
///
/// Try `only1mcp dev --tour`: a guided tour of a three-node cluster on this machine.
#[derive(Debug, Parser)]
#[command(name = "only1mcp", version = VERSION.as_str(), propagate_version = true)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Start a cluster of real processes on this machine, with a demo MCP server behind it.
    Dev(dev::DevArgs),
    /// Write the history of `dev --sample-data`. Started by `dev`.
    #[command(hide = true)]
    FillSampleData(dev::FillArgs),
    /// Run one node.
    ///
    /// SIGTERM stops it gracefully. SIGHUP reloads certificates and `log.filter`, and logs which changes need a restart.
    Serve(ServeArgs),
    /// Bootstrap the cluster on this host's node, and print the first administrator key once.
    Init(InitArgs),
    /// Replace a lost administrator key, through the local socket of a node on this host.
    RecoverAdmin(InitArgs),
    /// Flush the journal of this host's node and permanently remove it from the cluster.
    Leave(ControlArgs),
    /// Create and rotate a private CA and its node and client certificates.
    Pki(pki::PkiArgs),
    Keys(keys::KeysArgs),
    Plan(only1mcp_plan::PlanArgs),
    /// Administer a cluster: its tools, models, people and budgets.
    Ctl(Box<ctl::CtlArgs>),
    /// Verify exported audit files offline.
    Audit(audit_verify::AuditArgs),
    Witness(witness::WitnessArgs),
    Doctor(doctor::DoctorArgs),
    SupportBundle(doctor::BundleArgs),
    Restore(offline::RestoreArgs),
    /// Repair a cluster from the host of one of its nodes.
    #[command(subcommand)]
    Cluster(ClusterCommand),
    /// Run the demo MCP server that `dev` puts behind the gateway.
    Demo(DemoCommand),
    /// Limit this process's memory, CPUs, files and ports, then execute a command in its place.
    #[command(hide = true)]
    Confine(confine::ConfineArgs),
    /// Run one SQL query for the node that started this process.
    #[cfg(feature = "sql")]
    #[command(hide = true)]
    SqlEngine(crate::sql_engine::EngineArgs),
    /// Write a man page for each command.
    Man {
        /// The output directory; created if missing.
        dir: PathBuf,
    },
    /// Print the OpenAPI document of the admin API.
    Openapi,
    /// Print the completion script of a shell.
    Completions {
        /// bash, zsh, fish, elvish or powershell.
        shell: clap_complete::Shell,
    },
}

#[derive(Debug, Subcommand)]
enum ClusterCommand {
    Recover(offline::RecoverArgs),
    AcceptLogLoss(crate::log_loss::AcceptArgs),
    LostEvents(crate::log_loss::LostEventsArgs),
    ImportSegments(offline::ImportArgs),
}

#[derive(Debug, clap::Args)]
struct ServeArgs {
    /// The node's configuration.
    #[arg(long, value_name = "FILE", env = ctl::variable("ONLY1MCP_CONFIG"))]
    config: PathBuf,
    /// Validate the configuration without starting the node. Prints each check, and a remedy for each problem. Writes
    /// nothing. Exits with 0 if the node can start, otherwise 1.
    #[arg(long)]
    check: bool,
    /// Overrides `region` in the configuration, for when only the scheduler knows it.
    #[arg(long, env = ctl::variable("ONLY1MCP_REGION"))]
    region: Option<String>,
    /// Overrides `zone` in the configuration, for when only the scheduler knows it.
    #[arg(long, env = ctl::variable("ONLY1MCP_ZONE"))]
    zone: Option<String>,
    /// Exit when standard input closes, so that the node does not outlive its parent process.
    #[arg(long, hide = true)]
    until_stdin_closes: bool,
}

#[derive(Debug, clap::Args)]
struct DemoCommand {
    #[command(flatten)]
    demo: demo::DemoArgs,
    /// Exit when standard input closes, so that the demo server does not outlive its parent process.
    #[arg(long, hide = true, conflicts_with = "stdio")]
    until_stdin_closes: bool,
}

#[derive(Debug, clap::Args)]
struct ControlArgs {
    /// The configuration of the node on this host.
    #[arg(long, value_name = "FILE", env = ctl::variable("ONLY1MCP_CONFIG"))]
    config: PathBuf,
}

#[derive(Debug, clap::Args)]
struct InitArgs {
    #[command(flatten)]
    control: ControlArgs,
    /// The administrator's principal id in the tenant `system`.
    #[arg(long, default_value = "root")]
    administrator: String,
}

/// Returns the definition of the command line, for tools that check commands without running them.
pub fn command() -> clap::Command {
    Cli::command()
}

/// Parses the command line and runs it.
pub fn main() -> ExitCode {
    let cli = Cli::parse();
    // Runs before other threads exist.
    if let Command::Confine(args) = &cli.command {
        return confine::run(args);
    }
    #[cfg(feature = "sql")]
    if let Command::SqlEngine(args) = &cli.command {
        return crate::sql_engine::run(args);
    }
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return print::failure(&anyhow::anyhow!("no runtime: {error}")),
    };
    // Boxed, because the runtime compiles several copies of the future's code.
    let restart = Cell::new(false);
    let command: Pin<Box<dyn Future<Output = anyhow::Result<ExitCode>> + '_>> =
        Box::pin(run(cli.command, &restart));
    let mut done = runtime.block_on(command);
    if restart.get() {
        done = serve::restart(runtime).map(|()| ExitCode::SUCCESS);
    } else {
        runtime.shutdown_timeout(std::time::Duration::from_secs(1));
    }
    done.unwrap_or_else(|error| print::failure(&error))
}

/// Runs one subcommand. Sets `restart` if the process must re-execute itself.
async fn run(command: Command, restart: &Cell<bool>) -> anyhow::Result<ExitCode> {
    match command {
        Command::Dev(args) => without_reload(Box::pin(dev::run(args))).await,
        Command::FillSampleData(args) => dev::fill_sample_data(args).await,
        Command::Serve(args) if args.check => Ok(serve::check(&args.config).await),
        Command::Serve(args) => {
            // SIGHUP must not end a node that is still starting.
            let _hangups = Hangups::listen();
            let mut config = NodeConfig::activate(&args.config)?;
            config.region = args.region.filter(|given| !given.is_empty()).unwrap_or(config.region);
            config.zone = args.zone.filter(|given| !given.is_empty()).unwrap_or(config.zone);
            let next = Box::pin(serve::run(config, args.until_stdin_closes)).await?;
            restart.set(next == serve::Next::Restart);
            Ok(ExitCode::SUCCESS)
        }
        Command::Init(args) => {
            let administrator = args.administrator;
            control(&args.control, ControlRequest::Init { administrator }).await
        }
        Command::RecoverAdmin(args) => {
            let administrator = args.administrator;
            control(&args.control, ControlRequest::RecoverAdmin { administrator }).await
        }
        Command::Leave(args) => control(&args, ControlRequest::Leave).await,
        Command::Pki(args) => pki::run(args).map(|()| ExitCode::SUCCESS),
        Command::Keys(args) => Box::pin(keys::run(args)).await,
        Command::Plan(args) => Ok(only1mcp_plan::run(&args).map(|()| ExitCode::SUCCESS)?),
        Command::Ctl(args) => Ok(ctl::run(*args).await),
        Command::Audit(args) => Ok(audit_verify::run(args)),
        Command::Witness(args) => without_reload(Box::pin(witness::run(args))).await,
        Command::Doctor(args) => Ok(Box::pin(doctor::run(&args)).await),
        Command::SupportBundle(args) => {
            Box::pin(doctor::write_bundle(&args)).await.map(|()| ExitCode::SUCCESS)
        }
        Command::Restore(args) => Box::pin(offline::restore(&args)).await.map(|()| ExitCode::SUCCESS),
        Command::Cluster(ClusterCommand::Recover(args)) => {
            offline::recover(&args).await.map(|()| ExitCode::SUCCESS)
        }
        Command::Cluster(ClusterCommand::ImportSegments(args)) => {
            Box::pin(offline::import_segments(&args)).await.map(|()| ExitCode::SUCCESS)
        }
        Command::Cluster(ClusterCommand::AcceptLogLoss(args)) => {
            crate::log_loss::accept(&args).await.map(|()| ExitCode::SUCCESS)
        }
        Command::Cluster(ClusterCommand::LostEvents(args)) => {
            Box::pin(crate::log_loss::lost_events(&args)).await.map(|()| ExitCode::SUCCESS)
        }
        Command::Demo(args) => {
            let ended: Pin<Box<dyn Future<Output = ()> + Send>> = if args.until_stdin_closes {
                Box::pin(serve::signals::ended_or_stdin_closed())
            } else {
                Box::pin(serve::signals::ended())
            };
            without_reload(Box::pin(demo::run(args.demo, dev::sample_tools(), ended)))
                .await
                .map(|()| ExitCode::SUCCESS)
        }
        Command::Confine(args) => Ok(confine::run(&args)),
        #[cfg(feature = "sql")]
        Command::SqlEngine(args) => Ok(crate::sql_engine::run(&args)),
        Command::Man { dir } => {
            std::fs::create_dir_all(&dir)?;
            clap_mangen::generate_to(Cli::command(), dir)?;
            Ok(ExitCode::SUCCESS)
        }
        Command::Openapi => {
            // A reader that has seen enough, such as `head`, is no error.
            match std::io::Write::write_all(
                &mut std::io::stdout(),
                only1mcp_admin::openapi_document().as_bytes(),
            ) {
                Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => Err(error.into()),
                _ => Ok(ExitCode::SUCCESS),
            }
        }
        Command::Completions { shell } => {
            clap_complete::generate(shell, &mut Cli::command(), "only1mcp", &mut std::io::stdout());
            Ok(ExitCode::SUCCESS)
        }
    }
}

/// Returns once the node on this host takes requests.
async fn until_ready(socket: &Path) {
    let ready = |answer| matches!(answer, Ok(ControlAnswer::Status { ready: true, .. }));
    while !ready(serve::control::request(socket, &ControlRequest::Status).await) {
        sleep(Duration::from_millis(50)).await;
    }
}

/// Sends a request to this host's node. Prints the result on standard output, and everything else on standard error.
async fn control(args: &ControlArgs, request: ControlRequest) -> anyhow::Result<ExitCode> {
    let config = NodeConfig::load(&args.config)?;
    // Scripts run `init` right after they start the node.
    let patience = if matches!(request, ControlRequest::Init { .. }) { READY } else { Duration::ZERO };
    let on_wait = |why: &str| print::progress(format!("waiting: {why}"));
    match serve::control::request_once_started(&config.control_socket(), &request, patience, on_wait).await? {
        ControlAnswer::AdministratorKey { key, cluster_id, node } => {
            print::progress(format!(
                "cluster {cluster_id}, node {node}. The administrator key is shown only once:"
            ));
            println!("{key}");
            if matches!(request, ControlRequest::Init { .. }) {
                // The user's next command needs a ready node.
                let _ = timeout(READY, until_ready(&config.control_socket())).await;
            }
            Ok(ExitCode::SUCCESS)
        }
        ControlAnswer::KeysRotated { data_key } => {
            print::progress(format!("data key {data_key} is now active"));
            Ok(ExitCode::SUCCESS)
        }
        ControlAnswer::KeysRewrapped => {
            print::progress("the data keys are wrapped under the newest key");
            Ok(ExitCode::SUCCESS)
        }
        ControlAnswer::Keys { keys, .. } => {
            println!("{} data keys", keys.len());
            Ok(ExitCode::SUCCESS)
        }
        ControlAnswer::LogLossAccepted { .. } | ControlAnswer::ArchiveKeyRotated { .. } => {
            Ok(ExitCode::SUCCESS)
        }
        ControlAnswer::Left => {
            print::progress(format!(
                "{} has left the cluster; its data directory can be removed",
                config.name
            ));
            Ok(ExitCode::SUCCESS)
        }
        ControlAnswer::Status { phase, node, ready, why_not } => {
            println!("phase: {phase}, node: {node:?}, ready: {ready}, {}", why_not.unwrap_or_default());
            Ok(ExitCode::SUCCESS)
        }
        ControlAnswer::Failed { code, message } => anyhow::bail!("{message} ({code})"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_consistent() {
        command().debug_assert();
    }
}
