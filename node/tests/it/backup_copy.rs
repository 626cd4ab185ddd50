//! Backups with segments: a backup sends only what its directory lacks, an interrupted one resumes, damage is found, and
//! only an intact one is restored.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use anyhow::bail;
use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use only1mcp_backup::{
    BackupDefect, CopySummary, Origin, Protection, Replaced, SegmentChunk, SegmentChunks, Source, Target,
    check, copy,
};
use only1mcp_consensus::{Consensus, Handle, Options, Stores, Timing};
use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::ids::{Digest, NodeId};
use only1mcp_domain::limits::RELEASE_36;
use only1mcp_domain::model::{ClusterSettings, NodeRole};
use only1mcp_storage::{FileRaftLog, FileSegments, RaftLogOptions, SledEngine, StoredFile, stores};
use tokio::time::Instant;

use crate::cluster::run;
use crate::doctor::{FixedClock, NoPeers, entry, form};

/// Small, so that a transfer can be cut within a segment.
const PIECE: usize = 200;

/// A single node with segments of four events, and the source of its own backups. Transfers can be interrupted.
pub struct Node {
    pub handle: Handle,
    _directory: tempfile::TempDir,
    /// How many more pieces of segments are sent before the connection breaks.
    left: Arc<AtomicUsize>,
    /// Bytes of segments sent so far.
    sent: Arc<AtomicU64>,
    images: AtomicUsize,
    /// How many of the next requested segments count as replaced.
    replaced: AtomicUsize,
    /// How many more compressed frames are sent. After the last, the connection breaks and plain bytes follow.
    frames: Arc<AtomicUsize>,
}

fn soon() -> Instant {
    Instant::now() + Duration::from_secs(30)
}

impl Node {
    pub async fn start() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut options = Options::new(NodeId(1), "n1", "127.0.0.1:1", Arc::new(FixedClock));
        options.timing = Timing::default();
        options.segment_events = 4;
        let stores = Stores {
            log: Arc::new(
                FileRaftLog::open(directory.path().join("log"), RaftLogOptions::default()).unwrap(),
            ),
            engine: Arc::new(SledEngine::open(directory.path().join("state")).unwrap()),
            segments: stores::segments(FileSegments::open(directory.path().join("segments")).unwrap(), None),
        };
        let consensus = Consensus::start(options, stores, Arc::new(NoPeers)).await.unwrap();
        let handle = consensus.handle();
        handle.form(entry(form(), Via::LocalSocket), soon()).await.unwrap().outcome.unwrap();
        let left = Arc::new(AtomicUsize::new(usize::MAX));
        let (sent, images, replaced, frames) = Default::default();
        Self { handle, _directory: directory, left, sent, images, replaced, frames }
    }

    /// Adds `count` events and waits until every full segment is sealed.
    pub async fn events(&self, count: usize) {
        for _ in 0..count {
            let role = Command::SetNodeRole { node: NodeId(1), role: NodeRole::Voter };
            self.handle.propose(entry(role, Via::Node(NodeId(1))), soon()).await.unwrap().outcome.unwrap();
        }
        let sealed = usize::try_from(self.handle.state().chain.index.0).unwrap() / 4;
        let until = soon();
        while self.handle.audit_segments() != (sealed, 0) {
            assert!(Instant::now() < until, "not sealed: {:?}", self.handle.audit_segments());
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    pub async fn back_up(&self, directory: &Path, protection: &Protection) -> anyhow::Result<CopySummary> {
        let target = Target::create(directory.to_str().unwrap(), protection).await?;
        copy(self, &target, false, |_| {}).await
    }
}

impl Source for Node {
    fn image(
        &self,
    ) -> BoxFuture<
        '_,
        anyhow::Result<(Origin, futures_util::stream::BoxStream<'static, anyhow::Result<Bytes>>)>,
    > {
        Box::pin(async {
            self.images.fetch_add(1, Ordering::SeqCst);
            let applied = *self.handle.applied().borrow();
            let image = self.handle.state_image(applied, soon()).await?;
            let origin = Origin {
                cluster_id: Digest([7; 32]),
                cluster_name: "examined".to_owned(),
                epoch: 1,
                node: 1,
                version: "0.1.0".to_owned(),
                log_index: image.log_index,
                created_at_ms: image.log_index,
            };
            Ok((origin, image.frames.map(|frame| Ok(frame?)).boxed()))
        })
    }

    fn segment<'a>(
        &'a self,
        name: &'a StoredFile,
        offset: u64,
    ) -> BoxFuture<'a, anyhow::Result<SegmentChunks>> {
        Box::pin(async move {
            let take = |left: usize| left.checked_sub(1);
            if self.replaced.fetch_update(Ordering::SeqCst, Ordering::SeqCst, take).is_ok() {
                return Err(Replaced { first: name.first }.into());
            }
            if self.frames.load(Ordering::SeqCst) > 0 {
                let (mut frames, mut at) = (Vec::new(), offset);
                while at < name.bytes
                    && self.frames.fetch_update(Ordering::SeqCst, Ordering::SeqCst, take).is_ok()
                {
                    let frame = self.handle.segment_frame(name.first, name.address, at).await?.unwrap();
                    at += u64::from(frame.uncompressed_bytes);
                    frames.push(Ok(SegmentChunk::Compressed(frame)));
                }
                return Ok(futures_util::stream::iter(frames).boxed());
            }
            let chunk = self.handle.segment_chunk(name.first, name.address, offset).await?.unwrap();
            let pieces: Vec<Bytes> = chunk.chunks(PIECE).map(Bytes::copy_from_slice).collect();
            let (left, sent) = (self.left.clone(), self.sent.clone());
            let pieces = futures_util::stream::iter(pieces).map(move |piece| {
                if left.load(Ordering::SeqCst) == 0 {
                    bail!("the connection broke");
                }
                left.fetch_sub(1, Ordering::SeqCst);
                sent.fetch_add(piece.len() as u64, Ordering::SeqCst);
                Ok(SegmentChunk::Plain(piece))
            });
            Ok(pieces.boxed())
        })
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn interrupted_backup_resumes_where_it_stopped() {
    let node = Node::start().await;
    node.events(21).await;
    let directory = tempfile::tempdir().unwrap();
    let at = directory.path().to_str().unwrap();
    let clear = &Protection::Plaintext;
    // The connection breaks in the middle of the second segment.
    node.left.store(8, Ordering::SeqCst);
    assert!(node.back_up(directory.path(), clear).await.is_err());
    let sent = node.sent.load(Ordering::SeqCst);
    assert!(sent > 0);
    let (valid, output) = run(&["ctl", "backup", "verify", "--from", at]).await;
    assert!(!valid && output.contains("incomplete"), "{output}");
    let (restored, output) =
        run(&["restore", "--from", at, "--plaintext", "--config", &config(directory.path())]).await;
    assert!(!restored && output.contains("no complete backup"), "{output}");

    node.left.store(usize::MAX, Ordering::SeqCst);
    let copied = node.back_up(directory.path(), clear).await.unwrap();
    let all: u64 = copied.manifest.segments.iter().map(|segment| segment.bytes).sum();
    assert_eq!(node.sent.load(Ordering::SeqCst), all, "bytes were sent twice");
    let (valid, output) = run(&["ctl", "backup", "verify", "--from", at]).await;
    assert!(valid, "{output}");

    // The next backup sends only new segments.
    node.events(8).await;
    let further = node.back_up(directory.path(), clear).await.unwrap();
    assert_eq!(further.segments_sent, 2);
    let now: u64 = further.manifest.segments.iter().map(|segment| segment.bytes).sum();
    assert_eq!((further.segment_bytes_sent, node.sent.load(Ordering::SeqCst)), (now - all, now));
    let again = node.back_up(directory.path(), clear).await.unwrap();
    assert_eq!(again.segments_sent, 0);
    let (listed, output) = run(&["ctl", "--output", "json", "backup", "list", "--from", at]).await;
    let listed_now: serde_json::Value = serde_json::from_str(&output).unwrap();
    assert!(listed && listed_now.as_array().unwrap().len() == 2, "one backup for each log index: {output}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compressed_frames_are_copied_and_can_be_continued_with_plain_bytes() {
    let node = Node::start().await;
    let settings = node.handle.state().cluster.as_ref().unwrap().settings.value.clone();
    let settings = ClusterSettings { feature_level: RELEASE_36, ..settings };
    let mut raise = entry(Command::SetSettings { settings, if_revision: None }, Via::ClientCertificate);
    raise.command_id = None;
    node.handle.propose(raise, soon()).await.unwrap().outcome.unwrap();
    node.events(21).await;
    for (frames, sends_plain_bytes) in [(usize::MAX, false), (1, true)] {
        let directory = tempfile::tempdir().unwrap();
        let keys = &Protection::load(Path::new(&config(directory.path()))).unwrap();
        node.frames.store(frames, Ordering::SeqCst);
        let copied = node.back_up(directory.path(), keys).await.unwrap();
        assert_eq!(node.sent.load(Ordering::SeqCst) > 0, sends_plain_bytes);
        let all: u64 = copied.manifest.segments.iter().map(|segment| segment.bytes).sum();
        assert!(all > 0 && copied.segment_bytes_sent == all);
        let target = Target::existing(directory.path().to_str().unwrap(), keys).await.unwrap();
        assert_eq!(check(&target, &copied.manifest).err(), None);
    }
}

/// Retention replaces a segment after the backup's image was taken.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replaced_segment_restarts_the_backup() {
    let node = Node::start().await;
    node.events(21).await;
    let directory = tempfile::tempdir().unwrap();
    let clear = &Protection::Plaintext;
    node.replaced.store(1, Ordering::SeqCst);
    let copied = node.back_up(directory.path(), clear).await.unwrap();
    assert_eq!(node.images.load(Ordering::SeqCst), 2);
    let all: u64 = copied.manifest.segments.iter().map(|segment| segment.bytes).sum();
    assert_eq!((copied.segments_sent, copied.segment_bytes_sent), (copied.manifest.segments.len(), all));
    let target = Target::existing(directory.path().to_str().unwrap(), clear).await.unwrap();
    assert!(check(&target, &copied.manifest).is_ok());
    // The backup fails when segments are replaced again and again.
    node.events(4).await;
    node.replaced.store(usize::MAX, Ordering::SeqCst);
    let error = node.back_up(directory.path(), clear).await.unwrap_err();
    assert!(error.is::<Replaced>() && error.to_string().contains("SEGMENT_REPLACED"), "{error:#}");
    assert_eq!(node.images.load(Ordering::SeqCst), 2 + 5);
    node.handle.shutdown().await.unwrap();
}

/// The bytes that this thread has read from files so far.
#[cfg(target_os = "linux")]
fn bytes_read() -> u64 {
    let counters = std::fs::read_to_string("/proc/thread-self/io").unwrap();
    counters.lines().find_map(|line| line.strip_prefix("rchar: ")).unwrap().parse().unwrap()
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backup_does_not_read_earlier_backups() {
    let node = Node::start().await;
    node.events(100).await;
    let directory = tempfile::tempdir().unwrap();
    let keys = &Protection::load(Path::new(&config(directory.path()))).unwrap();
    let first = node.back_up(directory.path(), keys).await.unwrap();
    let files = || {
        let segments = first.manifest.segments.iter();
        let paths = segments.map(|segment| directory.path().join("segments").join(&segment.address));
        paths.map(|path| std::fs::File::options().write(true).open(path).unwrap())
    };
    // File times are coarse, so the last segments may be as new as the manifest.
    files().for_each(|file| file.set_modified(std::time::UNIX_EPOCH).unwrap());

    let target = Target::create(directory.path().to_str().unwrap(), keys).await.unwrap();
    let before = bytes_read();
    assert_eq!(copy(&node, &target, false, |_| {}).await.unwrap().segments_sent, 0);
    let (read, stored) = (bytes_read() - before, first.segment_bytes_sent);
    assert!(read < stored / 10, "{read} bytes were read beside {stored} bytes of segments");

    files().next().unwrap().set_len(50).unwrap();
    let repaired = copy(&node, &target, false, |_| {}).await.unwrap();
    assert_eq!(repaired.segments_sent, 1, "a file that was truncated after the last backup is sent again");
    assert!(check(&target, &repaired.manifest).is_ok());
}

/// Writes the configuration of a node with an encrypted data directory beside the backups. Returns its path.
pub fn config(directory: &Path) -> String {
    let file = directory.join("node.yaml");
    let keys = directory.join("node.keys");
    only1mcp_keys::KeyFile::create(&keys).unwrap();
    let tls = "{ cert: c.pem, key: k.pem, ca: ca.pem }";
    let text = format!(
        "name: n1\ndata_dir: {}\npeer: {{ listen: '127.0.0.1:1', tls: {tls} }}\n\
         admin: {{ listen: '127.0.0.1:2', tls: {tls} }}\nhttp: {{ listen: '127.0.0.1:3' }}\nkeys: {{ file: {} }}\n",
        directory.join("data").display(),
        keys.display()
    );
    std::fs::write(&file, text).unwrap();
    file.to_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_an_intact_backup_is_restored() {
    let node = Node::start().await;
    node.events(17).await;
    let directory = tempfile::tempdir().unwrap();
    let (at, config) = (directory.path().to_str().unwrap(), config(directory.path()));
    let keys = &Protection::load(Path::new(&config)).unwrap();
    let copied = node.back_up(directory.path(), keys).await.unwrap();
    let target = Target::existing(at, keys).await.unwrap();

    // A flipped bit in any file.
    let name = copied.manifest.name();
    let image = std::fs::read_dir(directory.path().join("images")).unwrap().next().unwrap().unwrap().path();
    let mut files = vec![image, directory.path().join(format!("manifests/{name}.json"))];
    files.extend(copied.manifest.segments.iter().map(|s| directory.path().join("segments").join(&s.address)));
    for file in &files {
        let good = std::fs::read(file).unwrap();
        for place in [0, good.len() / 3, good.len() / 2, good.len() - 2] {
            let mut bad = good.clone();
            bad[place] ^= 4;
            std::fs::write(file, bad).unwrap();
            let (restored, output) = run(&["restore", "--from", at, "--config", &config]).await;
            assert!(!restored, "{}, byte {place}: {output}", file.display());
            assert!(!directory.path().join("data").exists(), "a data directory was created: {output}");
        }
        std::fs::write(file, &good[..good.len() - 2]).unwrap();
        let cut = target.newest().map(|manifest| check(&target, &manifest).is_ok());
        assert!(!matches!(cut, Ok(true)), "{} cut off", file.display());
        std::fs::write(file, good).unwrap();
    }
    std::fs::remove_file(&files[2]).unwrap();
    let faults = check(&target, &copied.manifest).unwrap_err();
    assert!(matches!(faults[..], [BackupDefect::Segment { first: 1, .. }]), "{faults:?}");
    let again = node.back_up(directory.path(), keys).await.unwrap();
    assert_eq!(again.segments_sent, 1, "the missing segment is sent again");

    let (restored, output) = run(&["restore", "--from", at, "--config", &config, "--output", "json"]).await;
    assert!(restored, "{output}");
    let json = &output[output.find('{').unwrap()..=output.rfind('}').unwrap()];
    let restore: serde_json::Value = serde_json::from_str(json).unwrap();
    assert_eq!((&restore["epoch"], &restore["node"]), (&2.into(), &1001.into()), "{restore}");
    let data = directory.path().join("data");
    let (sound, output) = run(&["doctor", data.to_str().unwrap(), "--config", &config]).await;
    assert!(sound, "{output}");
    let events = copied.manifest.audit_index;
    // Two more events: the lost member and the restore itself.
    assert_eq!(restore["audit_index"], events + 2, "{restore}");
    assert!(output.contains(&format!("{} events", events + 2)), "{output}");

    let (over, output) = run(&["restore", "--from", at, "--config", &config]).await;
    assert!(!over && output.contains("is not empty"), "{output}");
    // After an interrupted restore no node starts on the directory, and the next restore starts over.
    std::fs::write(data.join("unfinished"), "only1mcp restore").unwrap();
    std::fs::remove_file(data.join("identity")).unwrap();
    let (served, output) = run(&["serve", "--config", &config]).await;
    assert!(!served && output.contains("did not finish"), "{output}");
    let (restored, output) = run(&["restore", "--from", at, "--config", &config]).await;
    assert!(restored, "{output}");
    let (sound, output) = run(&["doctor", data.to_str().unwrap(), "--config", &config]).await;
    assert!(sound, "{output}");
    node.handle.shutdown().await.unwrap();
}
