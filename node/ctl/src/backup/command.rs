//! `ctl backup`.

use std::collections::BTreeSet;
use std::io::{IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};

use anyhow::{bail, ensure};
use clap::Subcommand;
use only1mcp_backup::{
    CheckedBackup, CopySummary, KeyTable, Manifest, Progress, Protection, StoredManifest, Target, UNSEALED,
    abandoned_files, check_unless_intact, copy, delete_backups, has_trusted_time, name_prefix, rewrap,
};
use only1mcp_client::Pager;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::node_source::NodeSource;
use crate::client::session::{Connection, Session};
use crate::client::write::WriteArgs;
use crate::output::{Output, Printer};
use crate::parse::time_text;

const COLUMNS: [(&str, &str); 10] = [
    ("BACKUP", "name"),
    ("CREATED", "created"),
    ("EPOCH", "epoch"),
    ("LOG INDEX", "log_index"),
    ("EVENTS", "audit_index"),
    ("SEGMENTS", "segments"),
    ("BYTES", "bytes"),
    ("SCHEDULED", "scheduled"),
    ("SEAL", "seal"),
    ("PROBLEM", "problem"),
];

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Backs up the whole cluster at one point in time. Audit segments that the location already has are not sent again.
    /// Anyone who can read an unencrypted backup has every secret of the cluster.
    Create {
        /// A directory, which is created if needed, or s3://BUCKET/PREFIX. For a bucket, region, credentials and the
        /// endpoint of a store other than AWS come from the environment (AWS_REGION, AWS_ACCESS_KEY_ID,
        /// AWS_ENDPOINT_URL_S3, …) or from a profile (AWS_PROFILE).
        #[arg(long, value_name = "PLACE")]
        to: String,
        #[command(flatten)]
        keys: KeysArgs,
        /// Do not encrypt the backups at this location.
        #[arg(long, conflicts_with = "keys")]
        plaintext: bool,
        /// Take the backup from the node of the endpoint, even if it is the leader.
        #[arg(long)]
        here: bool,
        /// Leave out the segments that are in the cluster's archive. A restored cluster then needs that archive.
        #[arg(long)]
        without_archived: bool,
        /// Include the recorded arguments and results of calls.
        #[arg(long)]
        recordings: bool,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Writes the key table, without which a restored backup cannot show names, addresses and user agents. Keep it
    /// apart from backups, and keep only the newest one: older ones still hold the keys of people who were erased
    /// since.
    Keys {
        /// A file, or s3://BUCKET/KEY. The table of another cluster is not replaced.
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
        /// The public part of a recovery key, from `only1mcp keys recovery-init`. A restore needs the private part.
        #[arg(long, value_name = "FILE")]
        recovery: PathBuf,
        #[command(flatten)]
        write: WriteArgs,
    },
    /// Lists the backups at a location. Needs no cluster, and keys only to check that the manifests were not changed.
    List {
        /// The location of the backups: a directory, or s3://BUCKET/PREFIX.
        #[arg(long, value_name = "PLACE")]
        from: String,
        #[command(flatten)]
        keys: KeysArgs,
    },
    /// Reads backups back completely and reports whether they can be restored. Needs no cluster.
    Verify {
        /// The location of the backups: a directory, or s3://BUCKET/PREFIX.
        #[arg(long, value_name = "PLACE")]
        from: String,
        #[command(flatten)]
        keys: KeysArgs,
        /// Check only this backup, by its name in `list`.
        #[arg(long, value_name = "BACKUP")]
        at: Option<String>,
    },
    /// Rewraps the keys of a backup location under the newest key-encryption key, so that older ones can be retired. To
    /// change key services, name the former one in `keys.previous`. Needs no cluster, and leaves the backups unchanged.
    Rewrap {
        /// The location of the backups: a directory, or s3://BUCKET/PREFIX.
        #[arg(long, value_name = "PLACE")]
        from: String,
        #[command(flatten)]
        keys: KeysArgs,
    },
    /// Deletes backups, and the files that no other backup needs. A schedule prunes only the backups that it took, so
    /// use this for manual ones and for those from before a restore. Needs no cluster, and never deletes the last
    /// intact backup of a location.
    Delete {
        /// A directory, or s3://BUCKET/PREFIX.
        #[arg(long, value_name = "PLACE")]
        from: String,
        #[command(flatten)]
        keys: KeysArgs,
        /// Delete this backup, by its name in `list`.
        #[arg(long, value_name = "BACKUP", required_unless_present = "cluster")]
        at: Option<String>,
        /// Delete all backups of this cluster, by its id or the eight characters with which their names begin.
        #[arg(long, value_name = "ID", conflicts_with = "at")]
        cluster: Option<String>,
        /// Delete even the last intact backup of a cluster that no restored cluster continues. That cluster can then
        /// never be restored.
        #[arg(long)]
        abandon_cluster: bool,
    },
}

#[derive(clap::Args, Debug)]
pub(crate) struct KeysArgs {
    /// File with the keys that encrypt backups: a node's configuration, or a file with the same section `keys:`.
    #[arg(long, value_name = "FILE", env = crate::variable("ONLY1MCP_BACKUP_KEYS"))]
    keys: Option<PathBuf>,
}

impl KeysArgs {
    fn protection(&self) -> anyhow::Result<Protection> {
        self.keys.as_ref().map_or(Ok(Protection::Unspecified), |file| Protection::load(file))
    }
}

pub(crate) async fn run(connection: &Connection, output: Output, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create { to, keys, plaintext, here, without_archived, recordings, write } => {
            let protection = if plaintext { Protection::Plaintext } else { keys.protection()? };
            let target = Target::create(&to, &protection).await?;
            let node = NodeSource::open(connection, output, here, write).await?.with_recordings(recordings);
            create(&node, &target, without_archived).await
        }
        Command::Delete { from, keys, at, cluster, abandon_cluster } => {
            let protection = match keys.protection()? {
                Protection::Unspecified => Protection::Plaintext,
                protection => protection,
            };
            // Opening it for writing would create a mistyped location.
            let mut names = Target::existing(&from, &protection).await?.names()?;
            let prefix = cluster.as_deref().map(name_prefix);
            names.retain(|name| at.as_ref() == Some(name) || prefix == Some(name_prefix(name)));
            ensure!(!names.is_empty(), "{from} has no such backup: see `ctl backup list` (NOT_FOUND)");
            delete(&Printer::new(output), &Target::create(&from, &protection).await?, &names, abandon_cluster)
        }
        Command::Keys { to, recovery, write } => keys(connection, output, &to, &recovery, write).await,
        Command::List { from, keys } => {
            let target = match keys.protection()? {
                Protection::Unspecified => Target::listing(&from)?,
                protection => Target::existing(&from, &protection).await?,
            };
            list(&Printer::new(output), &target)
        }
        Command::Rewrap { from, keys } => {
            let wrapped_by = Box::pin(rewrap(&from, &keys.protection()?)).await?;
            let sentence = format!("the keys of {from} are wrapped by {}", wrapped_by.join(", "));
            Printer::new(output).done(&sentence, &json!({"location": from, "wrapped_by": wrapped_by}))
        }
        Command::Verify { from, keys, at } => {
            let target = Target::existing(&from, &keys.protection()?).await?;
            verify(&Printer::new(output), &target, at.as_deref())
        }
    }
}

async fn create(node: &NodeSource, target: &Target, without_archived: bool) -> anyhow::Result<()> {
    let on_terminal = std::io::stderr().is_terminal();
    let mut shown = String::new();
    let copied = copy(node, target, without_archived, |progress| {
        if on_terminal {
            show(progress, &mut shown);
        }
    })
    .await;
    if on_terminal {
        eprintln!();
    }
    let CopySummary { manifest, segments_sent, segment_bytes_sent } = copied?;
    let mut record = described(&manifest);
    if let Some(record) = record.as_object_mut() {
        record.insert("segments_sent".to_owned(), json!(segments_sent));
        record.insert("segment_bytes_sent".to_owned(), json!(segment_bytes_sent));
        record.insert("node".to_owned(), json!(manifest.node));
    }
    let sentence = format!(
        "backup {} of cluster {}, epoch {}, at log index {}, from node {}: {} events, {} of {} segments sent",
        manifest.name(),
        manifest.cluster_name,
        manifest.epoch,
        manifest.log_index,
        manifest.node,
        manifest.audit_index,
        segments_sent,
        manifest.segments.len(),
    );
    node.session().printer.done(&sentence, &record)
}

async fn keys(
    connection: &Connection,
    output: Output,
    to: &Path,
    recovery: &Path,
    write: WriteArgs,
) -> anyhow::Result<()> {
    let public = only1mcp_text::read(recovery)?;
    let session = Session::open(connection, output).await?;
    let table = fetch_key_table(&session, &public, to, write).await?;
    let (persons, generation) = (table.persons(), table.generation);
    let record = json!({"file": to.display().to_string(), "persons": persons, "generation": generation});
    let sentence =
        format!("the keys of {persons} persons, of generation {generation}, are in {}", to.display());
    session.printer.done(&sentence, &record)
}

/// Reads the whole table from a node, and saves it.
async fn fetch_key_table(
    session: &Session,
    recovery_public: &str,
    to: &Path,
    write: WriteArgs,
) -> anyhow::Result<KeyTable> {
    let mut pager = Pager::new();
    let mut pages = Vec::new();
    while let Some(page_token) = pager.next_token() {
        let request = pb::ReadKeyTableRequest {
            options: write.options(),
            recovery_public: recovery_public.to_owned(),
            page_token,
        };
        pages.push(pager.advance(session.call_once(request).await?));
    }
    let table = KeyTable::from_pages(pages)?;
    table.save(to)?;
    Ok(table)
}

fn delete(printer: &Printer, target: &Target, names: &[String], abandon_cluster: bool) -> anyhow::Result<()> {
    let files = delete_backups(target, names, abandon_cluster, |kept| {
        if std::io::stderr().is_terminal() {
            eprintln!("verifying backup {}, which is kept …", kept.name());
        }
    })?;
    let sentence = match files {
        Some(files) => format!("deleted {} backups and {files} unused files", names.len()),
        None => format!(
            "deleted {} backups; unused files stay, because `markers/` shows a running backup",
            names.len()
        ),
    };
    printer.done(&sentence, &json!({"deleted": names, "files_deleted": files}))
}

/// Shows the progress in a line that overwrites itself.
fn show(progress: Progress, shown: &mut String) {
    let mib = |bytes: u64| bytes >> 20;
    let mut line = format!(
        "image {} MiB, segments {} of {}, {} of {} MiB",
        mib(progress.image_bytes),
        progress.segments_done,
        progress.segments,
        mib(progress.segment_bytes_done),
        mib(progress.segment_bytes),
    );
    if progress.recording_files_done > 0 {
        line = format!("{line}, {} files of recordings", progress.recording_files_done);
    }
    if line != *shown {
        let _ = write!(std::io::stderr(), "\r{line}");
        *shown = line;
    }
}

fn described(manifest: &Manifest) -> Value {
    let bytes: u64 = manifest.segments.iter().map(|segment| segment.bytes).sum();
    json!({
        "name": manifest.name(),
        "created": time_text(manifest.created_at_ms),
        "cluster_id": manifest.cluster_id,
        "cluster_name": manifest.cluster_name,
        "epoch": manifest.epoch,
        "log_index": manifest.log_index,
        "audit_index": manifest.audit_index,
        "audit_hash": manifest.audit_hash,
        "segments": manifest.segments.len(),
        "without_archived": manifest.without_archived,
        "recording_files": manifest.recordings.len(),
        "scheduled": manifest.scheduled,
        "bytes": bytes.saturating_add(manifest.image.bytes),
    })
}

fn found(found: &StoredManifest) -> Value {
    let mut record = described(&found.manifest);
    if let Some(record) = record.as_object_mut() {
        record.insert("seal".to_owned(), json!(found.seal.name()));
    }
    record
}

fn broken(name: &str, problem: &str) -> Value {
    json!({"name": name, "problem": problem})
}

fn list(printer: &Printer, target: &Target) -> anyhow::Result<()> {
    let (good, bad) = target.manifests()?;
    let bad = bad.iter().map(|(name, problem)| broken(name, problem));
    printer.list(&COLUMNS, good.iter().map(found).chain(bad).collect())
}

/// Checks backups and prints what is wrong with them. Errors: a backup is damaged or incomplete.
fn verify(printer: &Printer, target: &Target, at: Option<&str>) -> anyhow::Result<()> {
    let (good, bad) = match at {
        Some(name) => (vec![target.manifest(name)?], Vec::new()),
        None => target.manifests()?,
    };
    let mut records: Vec<Value> = bad.iter().map(|(name, problem)| broken(name, problem)).collect();
    let mut faults = records.len();
    let mut intact = BTreeSet::new();
    for one in &good {
        let mut record = found(one);
        let mut problems = match check_unless_intact(target, &one.manifest, &mut intact) {
            Ok(CheckedBackup { .. }) => Vec::new(),
            // It was pruned meanwhile.
            Err(_) if !target.has(&one.manifest.name())? => continue,
            Err(found) => found.iter().map(ToString::to_string).collect(),
        };
        if at.is_none() && !has_trusted_time(&good, one) {
            problems.push(format!(
                "its manifest has no seal, and no sealed backup is newer: make a new backup ({UNSEALED})"
            ));
        }
        faults = faults.saturating_add(usize::from(!problems.is_empty()));
        let problem = (!problems.is_empty()).then(|| problems.join("; "));
        if let Some(record) = record.as_object_mut() {
            record.insert("valid".to_owned(), json!(problem.is_none()));
            record.insert("problem".to_owned(), json!(problem));
        }
        records.push(record);
    }
    let leftovers = if at.is_none() { abandoned_files(target)? } else { Vec::new() };
    let whole = records.len().saturating_sub(faults);
    records.extend(leftovers.iter().map(|left| {
        broken(left, "incomplete: a transfer was interrupted; `ctl backup create` continues it")
    }));
    printer.list(&COLUMNS, records)?;
    ensure!(faults == 0, "{faults} backups are damaged");
    ensure!(leftovers.is_empty(), "incomplete: {} files of an interrupted transfer", leftovers.len());
    if whole == 0 {
        bail!("incomplete: {} holds no complete backup", target.location());
    }
    Ok(())
}
