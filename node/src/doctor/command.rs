//! The command line of `doctor`.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::Context as _;
use clap::{Args, ValueEnum};
use only1mcp_keys::{KeyRing, RingError};
use only1mcp_storage::{DataDirectory, Encryptor, StorageError};

use super::examine::examine;
use super::report::{Part, Report, Verdict};
use crate::config::NodeConfig;
use crate::ctl::Connection;
use crate::keys::KeysConfig;
use crate::print;

/// Diagnose the running cluster, or the data directory of a stopped node.
///
/// Without DIR, queries the cluster, even without a quorum, and prints findings and remedies for members, quorum,
/// zones, versions, disks, limits, clocks, certificates, keys, the audit trail, tenants, upstreams, sinks, webhooks and
/// backups. Connects like `ctl`, needs GlobalRead in the tenant `system`, and changes nothing. Exit codes: 0 healthy,
/// 1 problems found, 2 the cluster or a member could not be examined.
///
/// Each member also reports whether it could start again. With only --config, the same is checked for the node on this
/// host, running or not: configuration, certificates, keys, files, permissions and space. Run it as the node's user.
///
/// With DIR, checks the directory's version, node id and identity; every Raft log record, the vote and the journal;
/// the key ring, the signing key and the signed checkpoints; every row; every closed audit segment against its hash;
/// and the audit chain, recomputed up to the head in the state.
///
/// The directory is only read. Opening the log, journal and rows would write to them, so they are examined in a
/// temporary copy. The copy needs as much space as they do, in the system's temporary directory or in --scratch.
///
/// Exit codes: 0 sound, 1 damage found, 2 not examined (a node is using the directory, it is not a data directory, or
/// there is no space for the copy).
///
/// Never restart a node with a damaged log under its id: remove it with `only1mcp ctl cluster remove` and rejoin it
/// with an empty directory. A node rebuilds rows and refetches segments automatically.
#[derive(Args, Debug)]
#[command(
    group = clap::ArgGroup::new("local").args(["directory", "config"]).multiple(true),
    after_help = "Examples:\n  only1mcp doctor --endpoint https://10.0.0.1:7402,https://10.0.0.2:7402 --ca ca.pem --key-file root.key\n  only1mcp doctor /var/lib/only1mcp --output json | jq '.findings[] | select(.verdict == \"damaged\")'"
)]
pub struct DoctorArgs {
    /// The data directory: `data_dir` of the node's configuration. Without it, the running cluster is examined.
    #[arg(value_name = "DIR")]
    directory: Option<PathBuf>,
    /// The directory for the temporary copy of log, journal and rows.
    #[arg(long, value_name = "DIR", requires = "local")]
    scratch: Option<PathBuf>,
    /// The node's configuration, which names the keys for DIR. Without DIR, checks whether that node could start.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// The key file that wraps the directory's keys, as an alternative to --config.
    #[arg(long, value_name = "FILE", conflicts_with = "config", requires = "directory")]
    keys: Option<PathBuf>,
    /// Output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
    #[command(flatten)]
    connection: Box<Connection>,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Output {
    #[default]
    Table,
    Json,
}

/// `None` for a directory that has no key ring.
async fn keys(args: &DoctorArgs, directory: &Path) -> anyhow::Result<Option<Arc<Encryptor>>> {
    // An error here is not reported: the examination finds it again and reports it.
    let Ok(view) = DataDirectory::existing(directory) else { return Ok(None) };
    let Some(ring) = KeyRing::read(&view)? else { return Ok(None) };
    let configured = match (&args.config, &args.keys) {
        (Some(config), _) => NodeConfig::activate(config)?.keys,
        (None, file) => KeysConfig { file: file.clone(), ..KeysConfig::default() },
    };
    let source = crate::keys::source(&configured).await?;
    let source = source
        .context("the directory is encrypted: pass the node's --config, or its key file with --keys")?;
    let keys = ring.open_available(source.provider.as_ref()).await?;
    Ok(Some(Arc::new(Encryptor::with_system_randomness(keys)?)))
}

const LOST_RING: &str = "this directory cannot be decrypted without its key ring: restore `key-ring` from a backup, or remove the \
                         node with `ctl cluster remove --lose-journal` and rejoin it with an empty directory";

/// Returns the report for a damaged key ring, without which nothing else can be examined.
fn report_damaged_ring(error: &anyhow::Error) -> Option<Report> {
    let damaged = match error.downcast_ref()? {
        RingError::Damaged { .. } => true,
        RingError::Storage(error) => {
            matches!(error, StorageError::Corrupt { .. } | StorageError::Version { .. })
        }
        RingError::Key(_) | RingError::Lacks { .. } => false,
    };
    damaged.then(|| {
        let mut report = Report::default();
        report.damaged(Part::Keys, format!("key-ring: {error:#}"), LOST_RING);
        report
    })
}

/// Makes the startup checks and, if they pass and the node is stopped, reads all its data.
async fn examine_node(args: &DoctorArgs, config: &Path, scratch: &Path) -> ExitCode {
    let mut report = Box::pin(crate::serve::check_start(config)).await;
    let directory = NodeConfig::read(config).ok().map(|config| config.data_dir);
    if let Some(directory) =
        directory.filter(|path| report.wrong() == 0 && DataDirectory::existing(path).is_ok())
    {
        print::progress(format!("reading {}", directory.display()));
        let examined =
            keys(args, &directory).await.and_then(|keys| examine(&directory, scratch, keys.as_ref()));
        let findings = match examined {
            Ok(examined) => examined.findings,
            Err(error) => {
                print::failure(&error);
                return ExitCode::from(2);
            }
        };
        for found in findings.iter().filter(|found| found.verdict == Verdict::Damaged) {
            report.add("data_dir", Err(anyhow::anyhow!("{}: {}", found.detail, found.advice)));
        }
    }
    match args.output {
        Output::Table => println!("{report}"),
        Output::Json => println!("{:#}", report.as_json()),
    }
    ExitCode::from(u8::from(report.wrong() > 0))
}

/// Exit codes: 0 sound, 1 damaged, 2 not examined.
pub async fn run(args: &DoctorArgs) -> ExitCode {
    let scratch = args.scratch.clone().unwrap_or_else(std::env::temp_dir);
    let Some(directory) = &args.directory else {
        if let Some(config) = &args.config {
            return examine_node(args, config, &scratch).await;
        }
        return args.connection.examine_cluster(args.output == Output::Json).await;
    };
    let examined = match keys(args, directory).await {
        Ok(keys) => examine(directory, &scratch, keys.as_ref()),
        Err(error) => report_damaged_ring(&error).ok_or(error),
    };
    match examined {
        Ok(report) => {
            match args.output {
                Output::Table => println!("{}", report.in_words()),
                Output::Json => println!("{:#}", report.as_json()),
            }
            if report.is_sound() { ExitCode::SUCCESS } else { ExitCode::from(1) }
        }
        Err(error) => {
            print::failure(&error);
            ExitCode::from(2)
        }
    }
}
