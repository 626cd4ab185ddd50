//! Examines each part of a data directory. Parts are opened as the node would open them, in a copy if opening writes.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use only1mcp_consensus::{InspectError, inspect};
use only1mcp_node_protocols::erasure::plain_generations;
use only1mcp_node_protocols::proofs;
use only1mcp_storage::stores::{self, Keys};
use only1mcp_storage::{
    DataDirectory, FileRaftLog, FileSegments, Journal, JournalPosition, SegmentCheck, Segments, StorageError,
    free_bytes,
};

use super::log_damage;
use super::report::{Part, Report};

/// Number of log entries read at once.
const STEP: u64 = 256;

const LOST_LOG: &str = "do not start this node: remove it with `ctl cluster remove`, and rejoin it with an \
                        empty directory";
const LOST_JOURNAL: &str = "what it held is lost: remove the node with `ctl cluster remove --lose-journal`, and rejoin it with an empty directory";
const REBUILT: &str = "start the node: it rebuilds its rows from its log or from another member's snapshot";
const FETCHED: &str = "start the node: it fetches the segment again from another member. Keep this file until it has. \
                       If no member has it, run `only1mcp cluster import-segments`";
const IDENTITY: &str =
    "restore `node-id` and `identity` from a backup, or rejoin the node with an empty directory";

const LOST_GENERATIONS: &str = "move `generations` away and start the node: it fetches the keys from another member; in a \
                                cluster of one they are lost unless `ctl backup keys` saved them";
const LOST_SIGNING_KEY: &str =
    "move `signing-key` away and start the node: it generates a new key and records that in the audit chain";
const LOST_CHECKPOINTS: &str = "the record of what this key signed is lost: move `checkpoints` and `signing-key` away \
                                together and start the node, which then signs with a new key";

/// Examines the data directory `root`. `keys` decrypt it.
/// Errors: the directory could not be examined, or a node runs on it.
pub fn examine(root: &Path, scratch: &Path, keys: Keys<'_>) -> anyhow::Result<Report> {
    let mut report = Report::default();
    let view = match DataDirectory::existing(root) {
        Ok(view) => view,
        Err(StorageError::Locked { .. }) => {
            anyhow::bail!("a node is running on {}: stop it first", root.display());
        }
        Err(error @ (StorageError::Corrupt { .. } | StorageError::Version { .. })) => {
            report.damaged(Part::Directory, error.to_string(), "use the version that wrote it, or a backup");
            return Ok(report);
        }
        Err(error) => {
            return Err(error).with_context(|| format!("{} is not a data directory", root.display()));
        }
    };
    report.sound(Part::Directory, "its format version is supported, and no node is using it");
    identity(&view, &mut report);
    let copy = ScratchCopy::of(&view, scratch)?;
    if let Some(encryptor) = keys {
        report.sound(Part::Keys, format!("its key ring opens; data key {} is active", encryptor.current()));
    }
    generations(&view, &mut report);
    signing(&view, keys, &mut report);
    let end = log(&copy.part("log"), keys, &mut report)?;
    journal(&copy.part("journal"), keys, &mut report)?;
    let files = stores::segments(FileSegments::existing(view.segments()), keys);
    let applied = rows(&copy.part("state"), keys, &*files, &mut report)?;
    if let Some(applied) = applied {
        check_reach(&view, applied, end, &mut report);
    }
    Ok(report)
}

fn identity(view: &DataDirectory, report: &mut Report) {
    match (view.node_id(), view.identity()) {
        (Err(error), _) | (_, Err(error)) => report.damaged(Part::Identity, error.to_string(), IDENTITY),
        (Ok(_), Ok(None)) => report.note(Part::Identity, "the node never joined a cluster", ""),
        (Ok(_), Ok(Some(bytes))) => match serde_json::from_slice::<crate::serve::Identity>(&bytes) {
            Ok(identity) => {
                let detail = format!("node {} of {}", identity.node, identity.cluster_name);
                report.sound(Part::Identity, detail);
            }
            Err(error) => report.damaged(Part::Identity, format!("identity: {error}"), IDENTITY),
        },
    }
}

/// Checks the file with the generation keys. It exists only where nothing is encrypted; otherwise they are in the
/// ring.
fn generations(view: &DataDirectory, report: &mut Report) {
    match plain_generations(view) {
        Ok(keys) if keys.is_empty() => {}
        Ok(keys) => report.sound(Part::Keys, format!("keys of {} generations, unencrypted", keys.len())),
        Err(error) => report.damaged(Part::Keys, format!("{error:#}"), LOST_GENERATIONS),
    }
}

/// Checks the signing key, and the record of the last checkpoint signed.
fn signing(view: &DataDirectory, keys: Keys<'_>, report: &mut Report) {
    match proofs::stored_seed(view, keys) {
        Ok(None) => report.note(Part::Proofs, "the node has no signing key", "it generates one at startup"),
        Ok(Some(_)) => report.sound(Part::Proofs, "its signing key opens"),
        Err(error) => report.damaged(Part::Proofs, format!("{error:#}"), LOST_SIGNING_KEY),
    }
    match proofs::last_signed(view) {
        Ok(None) => {}
        Ok(Some(events)) => report.sound(Part::Proofs, format!("it signed a checkpoint of {events} events")),
        Err(error) => report.damaged(Part::Proofs, format!("{error:#}"), LOST_CHECKPOINTS),
    }
}

/// Adds damage to the report and returns `None` for it.
/// Errors: the copy cannot be read or written, which is not a finding about the directory.
fn report_damage<T>(
    result: Result<T, StorageError>,
    report: &mut Report,
    (part, advice): (Part, &'static str),
) -> anyhow::Result<Option<T>> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(error @ (StorageError::Corrupt { .. } | StorageError::Version { .. })) => {
            report.damaged(part, error.to_string(), advice);
            Ok(None)
        }
        Err(error) => Err(error.into()),
    }
}

/// Checks that log and journal exist and reach as far as the rows. Applied rows came from the log, so a log that is new
/// or ends before them has lost entries.
fn check_reach(view: &DataDirectory, applied: u64, end: Option<u64>, report: &mut Report) {
    for (part, directory, advice) in
        [(Part::Log, view.log(), LOST_LOG), (Part::Journal, view.journal(), LOST_JOURNAL)]
    {
        if !directory.join("format").is_file() {
            let detail = format!("{} is missing, and there are rows", directory.join("format").display());
            report.damaged(part, detail, advice);
        }
    }
    if end.is_some_and(|end| end < applied) {
        let detail =
            format!("it ends at {}, but the rows are at {applied}: its tail is lost", end.unwrap_or(0));
        report.damaged(Part::Log, detail, log_damage::ROLLED_BACK);
    }
}

/// Checks the log. Returns its last index; `None` if the log could not be read.
fn log(directory: &Path, keys: Keys<'_>, report: &mut Report) -> anyhow::Result<Option<u64>> {
    let opened = stores::log(directory, keys);
    let Some(log) = report_damage(opened, report, (Part::Log, LOST_LOG))? else { return Ok(None) };
    log_damage::report(&*log, report);
    let state = log.state()?;
    let purged = state.purged.map_or(0, |purged| purged.index);
    let (mut from, end) =
        (state.purged.map_or(0, |purged| purged.index.saturating_add(1)), state.last.map(|last| last.index));
    while end.is_some_and(|end| from <= end) {
        let to = from.saturating_add(STEP).min(end.unwrap_or(0).saturating_add(1));
        let Some(_) = report_damage(log.read(from, to), report, (Part::Log, LOST_LOG))? else {
            return Ok(None);
        };
        from = to;
    }
    let vote = state.vote.map_or("no vote".to_owned(), |vote| format!("vote in term {}", vote.term));
    let entries = match end.filter(|end| *end > purged || state.purged.is_none()) {
        Some(end) => format!("entries up to {end}, purged up to {purged}"),
        None => format!("no entries, purged up to {purged}"),
    };
    report.sound(Part::Log, format!("{entries}; {vote}"));
    Ok(Some(end.unwrap_or(0).max(purged)))
}

fn journal(directory: &Path, keys: Keys<'_>, report: &mut Report) -> anyhow::Result<()> {
    let opened = stores::journal(directory, keys);
    let Some(journal) = report_damage(opened, report, (Part::Journal, LOST_JOURNAL))? else { return Ok(()) };
    if let Some(cut) = Journal::truncated_at_open(&*journal) {
        report.note(Part::Journal, cut, "expected after a crash; the node truncates the tail at startup");
    }
    let read = journal.read_after(JournalPosition(0));
    if let Some(records) = report_damage(read, report, (Part::Journal, LOST_JOURNAL))? {
        report.sound(Part::Journal, format!("{} records", records.len()));
    }
    Ok(())
}

/// Checks the rows. Returns the index up to which the log must reach for them; `None` if nothing follows from them.
fn rows(
    directory: &Path,
    keys: Keys<'_>,
    files: &dyn Segments,
    report: &mut Report,
) -> anyhow::Result<Option<u64>> {
    let Some(engine) = report_damage(stores::rows(directory, keys), report, (Part::Rows, REBUILT))? else {
        return Ok(None);
    };
    if !engine.is_complete()? {
        report.note(Part::Rows, "an installation was interrupted", REBUILT);
        return Ok(None);
    }
    let inspected = inspect(&*engine, files);
    for fault in &inspected.faults {
        let (part, advice) = match fault {
            InspectError::Rows { .. } => (Part::Rows, REBUILT),
            InspectError::Segment { .. } => (Part::Segments, FETCHED),
            InspectError::Chain { .. } => (Part::Chain, REBUILT),
        };
        report.damaged(part, fault.to_string(), advice);
    }
    let faulty = |wanted: fn(&InspectError) -> bool| inspected.faults.iter().any(wanted);
    if !faulty(|fault| matches!(fault, InspectError::Rows { .. })) {
        let applied = inspected.applied.map_or("nothing".to_owned(), |index| format!("up to entry {index}"));
        report.sound(Part::Rows, format!("applied {applied}"));
    }
    if !faulty(|fault| matches!(fault, InspectError::Segment { .. })) {
        let bytes: u64 = inspected.segments.iter().map(|name| name.bytes).sum();
        let archived = match inspected.archived {
            0 => String::new(),
            count => format!("; {count} of them are archived, and were not checked"),
        };
        report.sound(Part::Segments, format!("{} in {bytes} bytes{archived}", inspected.segments.len()));
    }
    if inspected.faults.is_empty() {
        let (index, hash) = (inspected.head.index, inspected.head.hash);
        report.sound(Part::Chain, format!("{index} events; the last hash is {hash}"));
    }
    for address in inspected.unnamed {
        let advice = "nothing depends on it; the node uses it if needed";
        match SegmentCheck::of_file(address).run(files) {
            Ok(name) => {
                let detail = format!(
                    "{address} holds events {} to {}, and no row references it",
                    name.first, name.last
                );
                report.note(Part::Segments, detail, advice);
            }
            Err(error) => report.note(Part::Segments, format!("{error}; no row references it"), advice),
        }
    }
    // After a snapshot was installed, the rows may be ahead of the log.
    Ok(inspected.applied.filter(|_| inspected.applied != inspected.installed))
}

/// A copy of the parts of a directory that change when they are opened. It is removed when dropped.
struct ScratchCopy {
    root: PathBuf,
}

impl ScratchCopy {
    fn of(view: &DataDirectory, scratch: &Path) -> anyhow::Result<Self> {
        let parts = [("log", view.log()), ("journal", view.journal()), ("state", view.state())];
        let needed: u64 = parts.iter().map(|(_, from)| bytes_in(from)).sum::<std::io::Result<u64>>()?;
        let free = free_bytes(scratch)?;
        anyhow::ensure!(
            needed < free,
            "the copy needs {needed} bytes, {} has {free}: pass a directory with more space as --scratch",
            scratch.display()
        );
        let root = scratch.join(format!("only1mcp-doctor-{}", std::process::id()));
        // The copy holds the directory's secrets, so only its owner may read it.
        let made = DirBuilder::new().mode(0o700).create(&root);
        made.with_context(|| format!("making {}", root.display()))?;
        let copy = Self { root };
        for (name, from) in parts {
            copy_directory(&from, &copy.part(name)).with_context(|| format!("copying {}", from.display()))?;
        }
        let anchor = FileRaftLog::anchor_of(&view.log());
        if anchor.exists() {
            std::fs::copy(&anchor, FileRaftLog::anchor_of(&copy.part("log")))
                .with_context(|| format!("copying {}", anchor.display()))?;
        }
        Ok(copy)
    }

    fn part(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }
}

impl Drop for ScratchCopy {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_dir_all(&self.root) {
            tracing::warn!(%error, folder = %self.root.display(), "the copy could not be removed");
        }
    }
}

pub(super) fn bytes_in(directory: &Path) -> std::io::Result<u64> {
    if !directory.is_dir() {
        return Ok(0);
    }
    let mut bytes: u64 = 0;
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        let meta = entry.metadata()?;
        bytes = bytes.saturating_add(if meta.is_dir() { bytes_in(&entry.path())? } else { meta.len() });
    }
    Ok(bytes)
}

/// Copies a directory. A missing one becomes an empty one: opening it reports what is missing.
fn copy_directory(from: &Path, to: &Path) -> std::io::Result<()> {
    std::fs::create_dir_all(to)?;
    if !from.is_dir() {
        return Ok(());
    }
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_directory(&entry.path(), &target)?;
        } else {
            std::fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn copy_is_private_and_removed_when_dropped() {
        let (root, scratch) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let directory = DataDirectory::open(root.path()).unwrap();
        std::fs::write(directory.journal().join("secret"), b"secret").unwrap();
        let copy = ScratchCopy::of(&directory, scratch.path()).unwrap();
        let mode = std::fs::metadata(&copy.root).unwrap().permissions().mode();
        assert_eq!(mode & 0o077, 0);
        assert_eq!(std::fs::read(copy.part("journal").join("secret")).unwrap(), b"secret");
        drop(copy);
        assert_eq!(std::fs::read_dir(scratch.path()).unwrap().count(), 0);
    }
}
