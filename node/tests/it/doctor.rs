//! `only1mcp doctor` finds a flipped bit in any kind of file, names the file, and writes nothing.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command as Process, Output};
use std::sync::Arc;
use std::sync::mpsc::channel;
use std::time::Duration;

use futures_util::future::BoxFuture;
use only1mcp_consensus::{Clock, Connector, Consensus, Options, PeerIo, PeerTarget, Stores, Timing};
use only1mcp_domain::command::{Actor, Command, Entry, FormCluster, RegisterNode, Secret32, Via};
use only1mcp_domain::ids::{ApiKeyId, AuditIndex, CommandId, Digest, NodeId, PrincipalId, TenantId};
use only1mcp_domain::model::{ApiKey, ClusterSettings, NodeRole, Principal, PrincipalKind};
use only1mcp_domain::row::{RowKey, RowValue};
use only1mcp_domain::time::TimestampMs;
use only1mcp_node::doctor::{Part, Report, Verdict, examine};
use only1mcp_proto::codec::encode_row;
use only1mcp_storage::blob::{BlobKind, write_blob};
use only1mcp_storage::{
    DataDirectory, Engine as _, FileJournal, FileRaftLog, FileSegments, Journal as _, JournalOptions,
    RaftLogOptions, SledEngine,
};
use tokio::time::Instant;

const NOW: u64 = 1_800_000_000_000;
const EMAIL: &str = "flip-me-in-the-rows@example.com";

/// A connector that reaches no peer.
pub struct NoPeers;

impl Connector for NoPeers {
    fn connect(&self, _: PeerTarget) -> BoxFuture<'static, std::io::Result<Box<dyn PeerIo>>> {
        Box::pin(async { Err(std::io::ErrorKind::ConnectionRefused.into()) })
    }
}

/// A clock that stands still.
pub struct FixedClock;

impl Clock for FixedClock {
    fn now_ms(&self) -> u64 {
        NOW
    }
}

pub fn entry(command: Command, via: Via) -> Entry {
    let is_node = matches!(via, Via::Node(_));
    Entry {
        actor: Actor {
            tenant: TenantId::system(),
            principal: match via {
                Via::Node(node) => PrincipalId::of_node(node),
                _ => PrincipalId::new("root").unwrap(),
            },
            key: None,
            via,
            ip: None,
            user_agent: String::new(),
            personal: None,
            request_id: String::new(),
            conditions_met: None,
        },
        command_id: (!is_node).then_some(CommandId([1; 16])),
        request_digest: Digest([1; 32]),
        observed_at: TimestampMs(NOW),
        command,
        signature: None,
        origin: None,
    }
}

pub fn form() -> Command {
    let root = PrincipalId::new("root").unwrap();
    Command::FormCluster(FormCluster {
        cluster_id: Digest([7; 32]),
        settings: ClusterSettings::new("examined"),
        node: RegisterNode {
            token: None,
            name: "n1".to_owned(),
            peer_address: "127.0.0.1:1".to_owned(),
            admin_address: "127.0.0.1:2".to_owned(),
            http_address: "127.0.0.1:3".to_owned(),
            region: "eu".to_owned(),
            zone: "a".to_owned(),
            version: "0.1.0".to_owned(),
        },
        administrator: Principal {
            tenant: TenantId::system(),
            id: root.clone(),
            kind: PrincipalKind::Person,
            display_name: "root".to_owned(),
            email: EMAIL.to_owned(),
            personal: None,
            projects: Vec::new(),
            attributes: BTreeMap::new(),
            enabled: true,
            created_at: TimestampMs(NOW),
            updated_at: TimestampMs(NOW),
        },
        administrator_key: ApiKey {
            id: ApiKeyId::new("key-root").unwrap(),
            tenant: TenantId::system(),
            principal: root,
            mac: Digest([0xac; 32]),
            label: "test".to_owned(),
            created_at: TimestampMs(NOW),
            expires_at: None,
            revoked_at: None,
            projects: Vec::new(),
            tools: Vec::new(),
            last_used_at: None,
            rotated_from: None,
            token: None,
            login: None,
            run_as: None,
            self_service: None,
            terms: None,
        },
        key_hash_key: Secret32([8; 32]),
        session_key: Secret32([9; 32]),
    })
}

/// Runs a single node with segments of four events, and leaves its files in the directory.
async fn run_node(directory: &DataDirectory) {
    directory.write_node_id(1).unwrap();
    let identity = serde_json::json!({
        "format": 1, "node": 1, "cluster_name": "examined", "heartbeat_ms": 100, "election_ms_min": 500,
        "election_ms_max": 1_000, "seeds": [],
    });
    directory.write_identity(identity.to_string().as_bytes()).unwrap();
    directory.write_signing_key(&[7; 32]).unwrap();
    directory.write_checkpoints(b"{}").unwrap();
    let generations = serde_json::json!({"1": Digest([3; 32]).to_string()});
    directory.write_generations(generations.to_string().as_bytes()).unwrap();
    let journal = FileJournal::open(directory.journal(), JournalOptions::default()).unwrap();
    for record in [b"first record of the journal".as_slice(), b"second record"] {
        let (sender, flushed) = channel();
        let done = Box::new(move |result| drop(sender.send(result)));
        journal.append(bytes::Bytes::from_static(record), done).unwrap();
        flushed.recv().unwrap().unwrap();
    }
    let mut options = Options::new(NodeId(1), "n1", "127.0.0.1:1", Arc::new(FixedClock));
    options.timing = Timing::default();
    options.segment_events = 4;
    let stores = Stores {
        log: Arc::new(FileRaftLog::open(directory.log(), RaftLogOptions::default()).unwrap()),
        engine: Arc::new(SledEngine::open(directory.state()).unwrap()),
        segments: Arc::new(FileSegments::open(directory.segments()).unwrap()),
    };
    let consensus = Consensus::start(options, stores, Arc::new(NoPeers)).await.unwrap();
    let handle = consensus.handle();
    let soon = Instant::now() + Duration::from_secs(30);
    handle.form(entry(form(), Via::LocalSocket), soon).await.unwrap().outcome.unwrap();
    for _ in 0..22 {
        let role = Command::SetNodeRole { node: NodeId(1), role: NodeRole::Voter };
        handle.propose(entry(role, Via::Node(NodeId(1))), soon).await.unwrap().outcome.unwrap();
    }
    let sealed = usize::try_from(handle.state().chain.index.0).unwrap() / 4;
    while handle.audit_segments() != (sealed, 0) {
        assert!(Instant::now() < soon, "not sealed: {:?}", handle.audit_segments());
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert!(sealed > 4);
    handle.shutdown().await.unwrap();
}

/// Fills the directory with the files of a node that has run and stopped.
fn leave_files(root: &Path) {
    let directory = DataDirectory::open(root).unwrap();
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    runtime.block_on(run_node(&directory));
    drop(runtime);
}

fn all_files(root: &Path, out: &mut BTreeMap<PathBuf, Vec<u8>>) {
    for entry in std::fs::read_dir(root).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            all_files(&path, out);
        } else {
            let content = std::fs::read(&path).unwrap();
            out.insert(path, content);
        }
    }
}

fn content(root: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut out = BTreeMap::new();
    all_files(root, &mut out);
    out
}

/// Runs `doctor` on the directory and asserts that it wrote nothing.
fn examine_unchanged(root: &Path) -> Report {
    let scratch = tempfile::tempdir().unwrap();
    let before = content(root);
    let report = examine(root, scratch.path(), None).unwrap();
    assert_eq!(std::fs::read_dir(scratch.path()).unwrap().count(), 0, "doctor left its temporary copy");
    assert!(content(root) == before, "doctor changed a file");
    report
}

/// The details of the damage in `part`.
fn damage(report: &Report, part: Part) -> String {
    let found = report.findings.iter().filter(|f| f.part == part && f.verdict == Verdict::Damaged);
    found.map(|f| format!("{} ({})", f.detail, f.advice)).collect::<Vec<_>>().join("\n")
}

/// The first file of the directory whose name ends in `suffix`.
fn first_file(directory: &Path, suffix: &str) -> PathBuf {
    let files = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    files.filter(|path| path.to_str().unwrap().ends_with(suffix)).min().unwrap()
}

/// Whether a file of the directory `segments` is a whole audit segment, and not a blob or a partial file.
pub fn is_segment(path: &Path) -> bool {
    let address = path.file_name().and_then(|name| Digest::parse_hex(name.to_str()?));
    address.is_some_and(|address| BlobKind::of(&address).is_none())
}

fn first_segment(root: &Path) -> PathBuf {
    let files = std::fs::read_dir(root.join("segments")).unwrap().map(|entry| entry.unwrap().path());
    files.filter(|path| is_segment(path)).min().unwrap()
}

fn places(content: &[u8], text: &[u8]) -> Vec<usize> {
    let windows = content.windows(text.len()).enumerate();
    windows.filter(|(_, window)| *window == text).map(|(at, _)| at + 2).collect()
}

#[test]
fn extended_doctor_finds_a_flipped_bit_in_any_file() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    leave_files(root);
    let report = examine_unchanged(root);
    assert!(report.is_sound(), "{}", report.in_words());
    for part in ["segments", "chain", "log", "journal", "rows", "identity", "proofs", "keys"] {
        assert!(report.in_words().lines().any(|line| line.starts_with(part) && line.contains("sound")));
    }

    let wal = first_file(&root.join("log/wal"), ".wal");
    let journal = first_file(&root.join("journal"), ".log");
    let db = root.join("state/rows-1/db");
    let segment = first_segment(root);
    let in_db = places(&std::fs::read(&db).unwrap(), EMAIL.as_bytes());
    let in_wal = places(&std::fs::read(&wal).unwrap(), EMAIL.as_bytes());
    let in_journal = places(&std::fs::read(&journal).unwrap(), b"first record of the journal");
    assert!(!in_db.is_empty() && !in_wal.is_empty() && in_journal.len() == 1);
    let address = segment.file_name().unwrap().to_str().unwrap().to_owned();
    let flips: Vec<(PathBuf, Vec<usize>, Part, &str)> = vec![
        (root.join("format"), vec![3], Part::Directory, "format"),
        (root.join("node-id"), vec![28], Part::Identity, "node-id"),
        (root.join("identity"), vec![60], Part::Identity, "identity"),
        (root.join("signing-key"), vec![40], Part::Proofs, "signing-key"),
        (root.join("checkpoints"), vec![32], Part::Proofs, "checkpoints"),
        (root.join("generations"), vec![50], Part::Keys, "generations"),
        (root.join("log/format"), vec![3], Part::Log, "format"),
        (wal, in_wal, Part::Log, ".wal"),
        (root.join("journal/format"), vec![3], Part::Journal, "format"),
        (journal.clone(), vec![1], Part::Journal, "journal-"),
        (journal, in_journal, Part::Journal, "journal-"),
        (root.join("state/current"), vec![3], Part::Rows, "current"),
        (db, in_db, Part::Rows, "rows"),
        (root.join("state/rows-1/synced"), vec![2], Part::Rows, "synced"),
        (segment.clone(), vec![20], Part::Segments, &address),
        (segment.clone(), vec![400], Part::Segments, &address),
        (segment.clone(), vec![std::fs::read(&segment).unwrap().len() - 1], Part::Segments, &address),
    ];
    for (path, places, part, named) in flips {
        let good = std::fs::read(&path).unwrap();
        let mut bad = good.clone();
        places.iter().for_each(|at| bad[*at] ^= 4);
        std::fs::write(&path, bad).unwrap();
        let report = examine_unchanged(root);
        let found = damage(&report, part);
        assert!(found.contains(named), "{}: {}", path.display(), report.in_words());
        assert!(!report.is_sound());
        std::fs::write(&path, good).unwrap();
    }
    assert!(examine_unchanged(root).is_sound());

    // Missing files.
    for (path, part) in
        [("log", Part::Log), ("journal", Part::Journal), (&*format!("segments/{address}"), Part::Segments)]
    {
        let away = root.join("away");
        std::fs::rename(root.join(path), &away).unwrap();
        let report = examine_unchanged(root);
        assert!(!damage(&report, part).is_empty(), "{path}: {}", report.in_words());
        std::fs::rename(&away, root.join(path)).unwrap();
    }

    // Blobs are not mistaken for unreferenced segments.
    let files = FileSegments::open(root.join("segments")).unwrap();
    for kind in [BlobKind::Costs, BlobKind::Index, BlobKind::Totals, BlobKind::Recordings] {
        write_blob(&files, &kind.address(&[1; 24]), b"blob").unwrap();
    }
    let report = examine_unchanged(root);
    assert!(!report.in_words().contains("no row references it"), "{}", report.in_words());

    // An unreferenced segment is not damage. An edited row is, even with a correct checksum.
    std::fs::copy(&segment, root.join("segments").join("ab".repeat(32))).unwrap();
    let report = examine_unchanged(root);
    assert!(report.is_sound() && report.in_words().contains("no row references it"), "{}", report.in_words());
    edit_last_event(root);
    let report = examine_unchanged(root);
    assert!(damage(&report, Part::Chain).contains("digest"), "{}", report.in_words());
}

fn edit_last_event(root: &Path) {
    let engine = SledEngine::open(root.join("state")).unwrap();
    let end = RowKey::audit(AuditIndex(u64::MAX)).0;
    let (key, value) = engine.scan_back(&RowKey::audit(AuditIndex(1)).0, &end, 1).unwrap().remove(0);
    let row = only1mcp_proto::codec::decode_row(only1mcp_domain::row::Table::Audit, &value).unwrap();
    let RowValue::Audit(mut event) = row else { panic!("no event") };
    let at = event.bytes.len() - 1;
    event.bytes[at] ^= 1;
    engine.write(vec![(key, Some(encode_row(&RowValue::Audit(event))))], true).unwrap();
}

fn doctor(arguments: &[&str]) -> Output {
    Process::new(env!("CARGO_BIN_EXE_only1mcp")).arg("doctor").args(arguments).output().unwrap()
}

#[test]
fn doctor_exit_code_shows_sound_damaged_or_in_use() {
    let root = tempfile::tempdir().unwrap();
    leave_files(root.path());
    let path = root.path().to_str().unwrap();
    let sound = doctor(&[path]);
    assert_eq!(sound.status.code(), Some(0), "{}", String::from_utf8_lossy(&sound.stderr));
    assert!(String::from_utf8(sound.stdout).unwrap().ends_with("The directory is sound.\n"));

    let running = DataDirectory::open(root.path()).unwrap();
    let refused = doctor(&[path]);
    assert_eq!(refused.status.code(), Some(2));
    assert!(String::from_utf8(refused.stderr).unwrap().contains("stop it first"));
    drop(running);
    assert_eq!(doctor(&[root.path().join("log").to_str().unwrap()]).status.code(), Some(2));

    // An unreadable key ring is damage. Nothing else can be examined without it.
    let directory = DataDirectory::open(root.path()).unwrap();
    directory.write_key_ring(b"{\"format\": 1}").unwrap();
    drop(directory);
    let ring = root.path().join("key-ring");
    let good = std::fs::read(&ring).unwrap();
    let mut bad = good.clone();
    bad[good.len() - 2] ^= 4;
    for content in [good, bad] {
        std::fs::write(&ring, content).unwrap();
        let damaged = doctor(&[path]);
        assert_eq!(damaged.status.code(), Some(1));
        let output = String::from_utf8(damaged.stdout).unwrap();
        assert!(output.contains("key-ring") && output.contains("DAMAGED"), "{output}");
    }
    std::fs::remove_file(&ring).unwrap();

    let segment = first_segment(root.path());
    std::fs::write(&segment, b"nothing").unwrap();
    let damaged = doctor(&[path, "--output", "json"]);
    assert_eq!(damaged.status.code(), Some(1));
    let report: serde_json::Value = serde_json::from_slice(&damaged.stdout).unwrap();
    assert_eq!(report["sound"], false);
    let findings = report["findings"].as_array().unwrap();
    let finding = findings.iter().find(|f| f["verdict"] == "damaged").unwrap();
    assert_eq!(finding["part"], "segments");
    assert!(!finding["advice"].as_str().unwrap().is_empty());
}
