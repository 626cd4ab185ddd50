//! `only1mcp support-bundle`. It copies numbers and the product's own words, and does not try to recognize secrets in text.

use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use clap::Args;
use serde_json::{Map, Value, json};

use super::{Output, bundle_log};
use crate::config::NodeConfig;
use crate::ctl::Connection;
use crate::host::HostClock;
use crate::print;

const DATA_FILES: [&str; 10] = [
    "format",
    "identity",
    "key-ring",
    "generations",
    "signing-key",
    "checkpoints",
    "log",
    "journal",
    "state",
    "segments",
];

/// Write a diagnostic file for a bug report, without secrets or personal data.
///
/// The file is JSON. It has the cluster's status, `doctor`'s findings, and every member's metrics, with numbers in
/// place of the names of tenants, upstreams and tools. Connects like `ctl`, and needs GlobalRead in the tenant `system`.
/// If the cluster does not answer, the file has only what --config and --log add. Nothing is uploaded.
#[derive(Args, Debug)]
#[command(
    after_help = "Example:\n  only1mcp support-bundle --to bundle.json --config /etc/only1mcp/node.yaml --log node.log"
)]
pub struct BundleArgs {
    /// The file to create. It must not exist.
    #[arg(long, value_name = "FILE", default_value = "only1mcp-support.json")]
    to: PathBuf,
    /// Adds this host's node: its settings without any text, its startup checks, and the sizes and modes of its files.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Adds time, level, module and code of a node's last 10,000 log lines. May be repeated.
    #[arg(long, value_name = "FILE")]
    log: Vec<PathBuf>,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
    #[command(flatten)]
    connection: Box<Connection>,
}

pub async fn write_bundle(args: &BundleArgs) -> anyhow::Result<()> {
    let mut logs = Vec::new();
    for path in &args.log {
        let read = std::fs::File::open(path).and_then(bundle_log::read);
        logs.push(read.with_context(|| format!("cannot read {} (BUNDLE_NOT_WRITTEN)", path.display()))?);
    }
    print::progress("reading the cluster's status and metrics");
    let cluster = match args.connection.describe_for_support().await {
        Ok(cluster) => Some(cluster),
        Err(error) if args.config.is_none() && logs.is_empty() => {
            return Err(
                error.context("the cluster was not read: pass --config or --log (BUNDLE_NOT_WRITTEN)")
            );
        }
        Err(error) => {
            print::progress(format!("warning: the bundle lacks the cluster: {error:#}"));
            None
        }
    };
    let node = match &args.config {
        Some(path) => Box::pin(node(path)).await,
        None => Value::Null,
    };
    let bundle = json!({
        "format": "only1mcp-support-1", "version": env!("CARGO_PKG_VERSION"), "created_ms": HostClock.now_ms(),
        "cluster": cluster, "node": node, "logs": logs,
    });
    let file = std::fs::OpenOptions::new().write(true).create_new(true).mode(0o600).open(&args.to);
    let shown = args.to.display().to_string();
    file.and_then(|mut file| file.write_all(format!("{bundle:#}\n").as_bytes()))
        .with_context(|| format!("cannot create {shown} (BUNDLE_NOT_WRITTEN)"))?;
    match args.output {
        Output::Table => println!("wrote {shown}"),
        Output::Json => println!("{:#}", json!({ "file": shown, "has_cluster": cluster.is_some() })),
    }
    Ok(())
}

async fn node(path: &Path) -> Value {
    let report = crate::serve::check_start(path).await;
    // A problem's text can quote the file that caused it.
    let checks =
        report.results().iter().map(|(check, result)| json!({ "check": check, "ok": result.is_ok() }));
    let config = NodeConfig::read(path).ok();
    let mut settings = serde_json::to_value(&config).unwrap_or_default();
    remove_text(&mut settings);
    let kernel = only1mcp_platform::current().kernel_release().unwrap_or_default();
    json!({
        "os": std::env::consts::OS, "arch": std::env::consts::ARCH, "kernel": kernel,
        "cpus": std::thread::available_parallelism().ok(), "checks": Vec::from_iter(checks),
        "configuration": settings, "data_dir": config.map(|config| data_dir(&config.data_dir)),
    })
}

fn remove_text(value: &mut Value) {
    match value {
        Value::String(text) if !text.is_empty() => "[redacted]".clone_into(text),
        Value::Array(items) => items.iter_mut().for_each(remove_text),
        Value::Object(fields) => fields.values_mut().for_each(remove_text),
        _ => {}
    }
}

fn data_dir(root: &Path) -> Value {
    let files = DATA_FILES.into_iter().filter_map(|name| {
        let path = root.join(name);
        let meta = std::fs::metadata(&path).ok()?;
        let bytes = if meta.is_dir() { super::examine::bytes_in(&path).ok() } else { Some(meta.len()) };
        let mode = format!("{:o}", meta.mode() & 0o777);
        Some((name.to_owned(), json!({ "bytes": bytes, "mode": mode, "owner": meta.uid() })))
    });
    json!({ "free_bytes": only1mcp_storage::free_bytes(root).ok(), "files": Map::from_iter(files) })
}
