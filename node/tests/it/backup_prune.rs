//! What a schedule does in its location: incremental verification, and pruning beside other backups.

use std::collections::BTreeSet;
use std::path::PathBuf;

use only1mcp_backup::{Expiry, Manifest, Protection, Pruner, Scrub, Target, check, copy, copy_scheduled};
use only1mcp_domain::ids::Digest;
use tokio::time::{Duration, Instant};

use crate::backup_copy::Node;
use crate::cluster::run;

const CLUSTER: Digest = Digest([7; 32]);

struct Location {
    directory: tempfile::TempDir,
    target: Target,
    node: Node,
}

impl Location {
    async fn new() -> Self {
        let (directory, node) = (tempfile::tempdir().unwrap(), Node::start().await);
        node.events(12).await;
        let target =
            Target::create(directory.path().to_str().unwrap(), &Protection::Plaintext).await.unwrap();
        Self { directory, target, node }
    }

    async fn scheduled(&self, scrub: &mut Scrub) -> Manifest {
        self.node.events(1).await;
        copy_scheduled(&self.node, &self.target, false, scrub, |_| {}).await.unwrap().manifest
    }

    async fn manual(&self) -> Manifest {
        self.node.events(1).await;
        copy(&self.node, &self.target, false, |_| {}).await.unwrap().manifest
    }

    fn write(&self, name: &str) -> PathBuf {
        let path = self.directory.path().join(name);
        std::fs::write(&path, "x").unwrap();
        path
    }

    /// Damages all segments of a backup without changing their size.
    fn rot(&self, backup: &Manifest) {
        for segment in &backup.segments {
            let path = self.directory.path().join("segments").join(&segment.address);
            let mut bytes = std::fs::read(&path).unwrap();
            let middle = bytes.len() / 2;
            bytes[middle] ^= 1;
            std::fs::write(&path, bytes).unwrap();
            std::fs::File::open(path).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
        }
    }

    fn defects(&self, backup: &Manifest) -> usize {
        check(&self.target, backup).err().map_or(0, |defects| defects.len())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_run_verifies_all_new_files_and_a_share_of_the_others() {
    let (location, mut scrub) = (Location::new().await, Scrub::new(1_000, 0));
    location.rot(&location.manual().await);
    let first = location.scheduled(&mut scrub).await;
    assert_eq!(location.defects(&first), 0, "no file had been verified before");
    location.rot(&first);
    location.scheduled(&mut scrub).await;
    assert_eq!(location.defects(&first), first.segments.len() - 1, "only one older file is read");
    for _ in 0..2 * first.segments.len() {
        location.scheduled(&mut scrub).await;
    }
    assert_eq!(location.defects(&first), 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_pruning_deletes_only_own_expired_backups_and_unused_files() {
    let (location, mut scrub) = (Location::new().await, Scrub::new(1, 0));
    let (target, mut pruner) = (&location.target, Pruner::new(CLUSTER));
    let old = location.scheduled(&mut scrub).await;
    let manual = location.manual().await;
    let kept = [manual, location.scheduled(&mut scrub).await, location.manual().await];
    let expiry = Expiry { horizon_ms: u64::MAX, ..Expiry::default() };
    let mut stranger = Pruner::new(Digest([8; 32]));
    assert_eq!(stranger.delete_expired(target, &expiry).unwrap(), 0);
    assert_eq!(stranger.delete_unused(target).unwrap(), Some(0));
    assert_eq!(pruner.delete_expired(target, &expiry).unwrap(), 1);
    assert!(!target.has(&old.name()).unwrap());

    let unused = ["segments", "images"].map(|part| location.write(&format!("{part}/{}", Digest([9; 32]))));
    let unreadable = location.write("manifests/08080808-1-000000000001.json");
    assert!(pruner.delete_unused(target).unwrap_err().to_string().contains("PRUNING_BLOCKED"));
    std::fs::remove_file(unreadable).unwrap();
    location.write("markers/command-00.backup");
    let now = Instant::now();
    for (hours, deleted) in [(0, None), (23, None), (24, Some(2))] {
        pruner.cancel_abandoned(target, now + Duration::from_hours(hours)).unwrap();
        assert_eq!(pruner.delete_unused(target).unwrap(), deleted);
    }
    assert!(
        unused.iter().all(|path| !path.exists()) && kept.iter().all(|backup| location.defects(backup) == 0)
    );

    assert!(pruner.unreadable(target).unwrap().is_empty());
    location.write(&format!("manifests/{}.json", kept[0].name()));
    assert_eq!(target.newest().unwrap(), kept[2], "a damaged older manifest does not hide the newest");
    let found = (0..kept.len()).flat_map(|_| pruner.unreadable(target).unwrap());
    assert_eq!(found.map(|(name, _)| name).collect::<BTreeSet<_>>(), BTreeSet::from([kept[0].name()]));
    for _ in &kept {
        assert_eq!(pruner.unreadable(target).unwrap().len(), 1, "every later run reports it");
    }

    drop(location.target);
    let delete = ["ctl", "backup", "delete", "--from", location.directory.path().to_str().unwrap()];
    let name = kept[0].name();
    for (which, expected) in [
        (["--cluster", "07070707"], "LAST_BACKUP"),
        (["--at", name.as_str()], "deleted 1"),
        (["--at", name.as_str()], "NOT_FOUND"),
    ] {
        let (_, output) = run(&[&delete[..], &which[..]].concat()).await;
        assert!(output.contains(expected), "{output}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_pruning_beside_a_running_backup_leaves_no_damaged_one() {
    let location = Location::new().await;
    let (node, target, mut pruner) = (&location.node, &location.target, Pruner::new(CLUSTER));
    let prune = |_| assert!(matches!(pruner.delete_unused(target).unwrap(), None | Some(0)));
    assert_eq!(location.defects(&copy(node, target, false, prune).await.unwrap().manifest), 0);

    node.events(4).await;
    let take_over = |_| pruner.cancel_abandoned(target, Instant::now()).unwrap();
    let deposed = copy_scheduled(node, target, false, &mut Scrub::new(1, 0), take_over).await.unwrap_err();
    assert!(deposed.to_string().contains("BACKUP_LOCATION_BUSY"), "{deposed}");
    assert_eq!((target.manifests().unwrap().0.len(), target.leftovers().unwrap().len()), (1, 0));
}
