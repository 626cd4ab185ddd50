//! Ends children before they exhaust the memory limit that they share with the node, and reaps orphans.
//!
//! A pod cannot create control groups, and loses all of its processes at the limit. So the node measures, the more
//! often the less is left. A thread does that, because a busy runtime would delay a task. INVARIANT: P7

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::thread::{Builder, sleep};
use std::time::Duration;

use only1mcp_platform::{MemoryLimit, ProcessTree};

use crate::children::{Children, EVICTED};
use crate::layout::is_home_name;

pub const WATCH_THREAD: &str = "child-watch";
const MIB: u64 = 1 << 20;
/// With less than this left, no process starts: it would displace one that is in use.
pub(crate) const START_BYTES: u64 = 64 * MIB;
/// Faster than several CPUs fill memory.
const GROWTH_BYTES_PER_MS: u64 = 8 * MIB;
const SHORTEST_INTERVAL_MS: u64 = 10;
const LONGEST_INTERVAL_MS: u64 = 250;
/// Measuring each process takes longer than reading a control group.
const BUDGET_INTERVAL_MS: u64 = 100;
const REAP_INTERVAL_MS: u64 = 1_000;
const SWEEP_INTERVAL_MS: u64 = 5_000;
/// How long killed processes get to release their memory.
const EXIT_MS: u64 = 5_000;

impl Children {
    /// Watches all descendants of this process until `self` is dropped. `budget_bytes` limits their sum, in addition to
    /// the limits of the control groups. Does nothing on a system that cannot list descendants.
    pub fn watch(self: &Arc<Self>, budget_bytes: Option<u64>) -> io::Result<()> {
        let Some(tree) = only1mcp_platform::current().process_tree() else { return Ok(()) };
        tree.adopt_orphans();
        let children = Arc::downgrade(self);
        Builder::new()
            .name(WATCH_THREAD.to_owned())
            .spawn(move || run(&children, tree, budget_bytes))
            .map(drop)
    }
}

fn run(children: &Weak<Children>, tree: &dyn ProcessTree, budget_bytes: Option<u64>) {
    let (mut zombies, mut since_reaping_ms) = (BTreeSet::new(), 0);
    let mut since_sweep_ms = 0;
    while let Some(children) = children.upgrade() {
        let watch = Watch { children: &children, tree, budget_bytes };
        let interval_ms = watch.check_memory();
        since_reaping_ms += interval_ms;
        if since_reaping_ms >= REAP_INTERVAL_MS {
            (zombies, since_reaping_ms) = (watch.reap(&zombies), 0);
        }
        since_sweep_ms += interval_ms;
        if since_sweep_ms >= SWEEP_INTERVAL_MS {
            watch.end_abandoned();
            since_sweep_ms = 0;
        }
        sleep(Duration::from_millis(interval_ms));
    }
}

/// Returns what children may still take of a limit. The reserve covers the growth between two checks, and the pages of
/// the node's own binary and files.
fn room_in(limit: &MemoryLimit) -> u64 {
    let reserve = (limit.limit_bytes / 8).clamp(128 * MIB, 1_024 * MIB).min(limit.limit_bytes / 4);
    (limit.limit_bytes - reserve).saturating_sub(limit.used_bytes)
}

struct Watch<'a> {
    children: &'a Children,
    tree: &'a dyn ProcessTree,
    budget_bytes: Option<u64>,
}

impl Watch<'_> {
    /// Returns the time until the next check. Units: milliseconds.
    fn check_memory(&self) -> u64 {
        let (shared, budget) = (self.shared_room(), self.budget_room());
        self.children.set_room(shared.min(budget));
        if shared.min(budget) == 0 {
            return if self.make_room() { SHORTEST_INTERVAL_MS } else { LONGEST_INTERVAL_MS };
        }
        let budget_ms = (budget / GROWTH_BYTES_PER_MS).clamp(BUDGET_INTERVAL_MS, LONGEST_INTERVAL_MS);
        (shared / GROWTH_BYTES_PER_MS).clamp(SHORTEST_INTERVAL_MS, budget_ms)
    }

    fn shared_room(&self) -> u64 {
        self.tree.memory_limits().iter().map(room_in).min().unwrap_or(u64::MAX)
    }

    fn budget_room(&self) -> u64 {
        let Some(budget) = self.budget_bytes else { return u64::MAX };
        let families = self.families();
        // Members share their files, and a mapped file is resident too, so the larger figure counts.
        let files: Vec<u64> = families
            .values()
            .map(|members| members.iter().map(|id| self.tree.memory_file_bytes(*id)).max().unwrap_or(0))
            .collect();
        let room = |size: &dyn Fn(&u32) -> u64| {
            let used = families
                .values()
                .zip(&files)
                .map(|(members, files)| members.iter().map(size).sum::<u64>().max(*files));
            budget.saturating_sub(used.sum())
        };
        match room(&|id| self.tree.resident_bytes(*id)) {
            enough @ START_BYTES.. => enough,
            _ => room(&|id| self.tree.proportional_bytes(*id)),
        }
    }

    /// Groups the running descendants by the child that they come from. An orphan goes by its process group.
    fn families(&self) -> BTreeMap<u32, Vec<u32>> {
        let descendants = self.tree.descendants();
        let started = self.children.started();
        let mut families: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        for process in descendants.iter().filter(|process| !process.is_zombie) {
            let head = if started.contains_key(&process.ancestor) {
                process.ancestor
            } else {
                process.ancestor_group
            };
            families.entry(head).or_default().push(process.id);
        }
        families
    }

    /// Ends the largest families until there is room. The others are paused meanwhile, so that they cannot use up the
    /// reserve. Returns false if none is left to end.
    fn make_room(&self) -> bool {
        let (mut paused, mut ended) = (BTreeSet::new(), BTreeSet::new());
        let has_room = loop {
            let families = self.families();
            families.values().flatten().filter(|id| paused.insert(**id)).for_each(|id| self.tree.pause(*id));
            let room = self.shared_room().min(self.budget_room());
            if room > 0 {
                self.children.set_room(room);
                break true;
            }
            let size = |id: &u32| self.tree.resident_bytes(*id).max(self.tree.memory_file_bytes(*id));
            let candidates = families.into_iter().filter(|(head, _)| !ended.contains(head));
            let largest = candidates
                .map(|(head, members)| (members.iter().map(size).sum::<u64>(), head, members))
                .max();
            let Some((bytes, head, members)) = largest else { break false };
            ended.insert(head);
            self.evict(head, &members, bytes);
        };
        paused.into_iter().for_each(|id| self.tree.resume(id));
        has_room
    }

    fn evict(&self, head: u32, members: &[u32], bytes: u64) {
        let status = self.children.started().get(&head).and_then(Weak::upgrade);
        if let Some(status) = &status {
            status.is_evicted.store(true, Ordering::SeqCst);
        }
        EVICTED.fetch_add(1, Ordering::Relaxed);
        members.iter().for_each(|id| self.tree.kill(*id));
        let child = status.as_ref().map_or("an orphan", |status| &status.name);
        tracing::warn!(child, memory_mib = bytes / MIB, "memory is low: ended the largest child process");
        for _ in 0..EXIT_MS / SHORTEST_INTERVAL_MS {
            let is_running = self.families().values().flatten().any(|id| members.contains(id));
            // The kernel releases files and mounts a moment after their process.
            sleep(Duration::from_millis(SHORTEST_INTERVAL_MS));
            if !is_running {
                break;
            }
        }
    }

    /// Ends the daemons of upstreams that were removed or reset. They have left their server's process group.
    fn end_abandoned(&self) {
        let has_lost_home = |id: &u32| {
            self.tree.home_directory(*id).is_some_and(|home| {
                home.file_name().and_then(|name| name.to_str()).is_some_and(is_home_name)
                    && matches!(home.try_exists(), Ok(false))
            })
        };
        for (head, members) in self.families() {
            let is_orphan = !self.children.started().contains_key(&head);
            if is_orphan && members.iter().any(has_lost_home) {
                members.iter().for_each(|id| self.tree.kill(*id));
            }
        }
    }

    /// Reaps the orphans that were already zombies `before`, and returns the new ones. The delay leaves the exit status
    /// to a library that has started a process by itself.
    fn reap(&self, before: &BTreeSet<u32>) -> BTreeSet<u32> {
        let descendants = if self.tree.has_zombie() { self.tree.descendants() } else { Vec::new() };
        let started = self.children.started();
        let zombies =
            descendants.iter().filter(|process| process.is_zombie && process.ancestor == process.id);
        let orphans = zombies.map(|process| process.id).filter(|id| !started.contains_key(id));
        let (old, new): (BTreeSet<u32>, _) = orphans.partition(|id| before.contains(id));
        old.into_iter().for_each(|id| self.tree.reap(id));
        new
    }
}

#[cfg(test)]
mod tests {
    use std::process::Stdio;

    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::process::Command;

    use super::*;

    #[test]
    fn reserve_grows_with_the_limit() {
        let room =
            |limit, used| room_in(&MemoryLimit { limit_bytes: limit * MIB, used_bytes: used * MIB }) / MIB;
        assert_eq!([room(2_048, 1_791), room(2_048, 1_792), room(2_048, 3_000)], [1, 0, 0]);
        assert_eq!([room(256, 0), room(512, 0), room(65_536, 0)], [192, 384, 64_512]);
    }

    /// The only test of this crate that starts processes, since a watch covers all of them.
    #[tokio::test]
    async fn largest_family_ends_with_its_orphans_and_the_others_continue() {
        let (children, tree) = (Children::default(), only1mcp_platform::current().process_tree().unwrap());
        tree.adopt_orphans();
        let start = |script: &str| {
            let mut command = Command::new("sh");
            command.args(["-c", script]).stdin(Stdio::piped()).stdout(Stdio::piped());
            children.start("test".to_owned(), command.process_group(0).kill_on_drop(true))
        };
        let hold = "dd if=/dev/zero bs=40M count=1 | (head -c1; exec sleep 60)";
        let (mut small, small_status) = start("exec cat").unwrap();
        let (mut large, large_status) = start(&format!("({hold} &); {hold}")).unwrap();
        large.stdout.as_mut().unwrap().read_exact(&mut [0; 2]).await.unwrap();
        let watch = |mib| Watch { children: &children, tree, budget_bytes: Some(mib * MIB) };

        watch(100).check_memory();
        assert!(!large_status.is_evicted());
        assert_eq!(start("true").unwrap_err().kind(), io::ErrorKind::OutOfMemory);

        let watch = watch(75);
        watch.check_memory();
        assert!(large_status.is_evicted() && !small_status.is_evicted());
        watch.reap(&watch.reap(&BTreeSet::new()));
        assert!(!large.wait().await.unwrap().success());
        assert_eq!(
            Vec::from_iter(tree.descendants().iter().map(|process| process.id)),
            [small.id().unwrap()]
        );
        small.stdin.take().unwrap().write_all(b"alive").await.unwrap();
        assert_eq!(small.wait_with_output().await.unwrap().stdout, b"alive");

        let fill = "f=$(mktemp -p /dev/shm); exec 3>$f; rm $f; head -c20M /dev/zero >&3; echo; exec cat";
        let (mut holder, _status) = start(fill).unwrap();
        holder.stdout.as_mut().unwrap().read_u8().await.unwrap();
        assert!(watch.budget_room() <= 55 * MIB);

        let (_directory, layout, upstream) = crate::layout::tests::sample();
        let home = layout.home_of(&upstream);
        std::fs::create_dir_all(&home).unwrap();
        let (mut server, _status) = start(&format!("HOME={} setsid -f cat", home.display())).unwrap();
        let (mut input, mut output) = (server.stdin.take().unwrap(), server.stdout.take().unwrap());
        server.wait().await.unwrap();
        for _ in 0..2 {
            watch.end_abandoned();
            input.write_u8(1).await.unwrap();
            output.read_u8().await.unwrap();
        }
        std::fs::remove_dir(home).unwrap();
        watch.end_abandoned();
        tokio::time::timeout(Duration::from_secs(60), output.read_u8()).await.unwrap().unwrap_err();
    }
}
