//! Finds descendants and their memory in `/proc`.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use rustix::process::{
    Pid, Signal, WaitId, WaitIdOptions, WaitOptions, getpid, kill_process, set_child_subreaper, waitid,
    waitpid,
};

use super::cgroup::{self, sum_of};
use super::{Linux, shared_memory};
use crate::{Descendant, MemoryLimit, ProcessTree};

const BLOCK_BYTES: u64 = 512;

impl ProcessTree for Linux {
    fn adopt_orphans(&self) {
        // If a system call filter refuses this, orphans go to process 1.
        let _ = set_child_subreaper(Some(getpid()));
    }

    fn descendants(&self) -> Vec<Descendant> {
        let own = std::process::id();
        // The ids in the `/proc` of another PID namespace name other processes.
        if !fs::read_link("/proc/self").is_ok_and(|link| link.as_os_str() == own.to_string().as_str()) {
            return Vec::new();
        }
        let mut by_parent: BTreeMap<u32, Vec<Descendant>> = BTreeMap::new();
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        for id in entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()) {
            if let Some((parent, process)) = parse_stat(id, &read(id, "stat")) {
                by_parent.entry(parent).or_default().push(process);
            }
        }
        let (mut found, mut left) = (Vec::new(), by_parent.remove(&own).unwrap_or_default());
        while let Some(parent) = left.pop() {
            let children = by_parent.remove(&parent.id).into_iter().flatten();
            left.extend(children.map(|child| Descendant {
                id: child.id,
                is_zombie: child.is_zombie,
                ..parent
            }));
            found.push(parent);
        }
        found
    }

    fn has_zombie(&self) -> bool {
        let peek = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        matches!(waitid(WaitId::All, peek), Ok(Some(_)))
    }

    fn reap(&self, id: u32) {
        let _ = pid(id).map(|pid| waitpid(Some(pid), WaitOptions::NOHANG));
    }

    fn pause(&self, id: u32) {
        send(id, Signal::STOP);
    }

    fn resume(&self, id: u32) {
        send(id, Signal::CONT);
    }

    fn kill(&self, id: u32) {
        send(id, Signal::KILL);
    }

    fn home_directory(&self, id: u32) -> Option<PathBuf> {
        read(id, "environ").split('\0').find_map(|variable| variable.strip_prefix("HOME=")).map(PathBuf::from)
    }

    fn resident_bytes(&self, id: u32) -> u64 {
        sum_of(&read(id, "status"), &["RssAnon:", "RssShmem:"]) << 10
    }

    fn proportional_bytes(&self, id: u32) -> u64 {
        match sum_of(&read(id, "smaps_rollup"), &["Pss_Anon:", "Pss_Shmem:"]) {
            // A process that forbids core dumps hides this file.
            0 => self.resident_bytes(id),
            kib => kib << 10,
        }
    }

    fn memory_file_bytes(&self, id: u32) -> u64 {
        let open = fs::read_dir(format!("/proc/{id}/fd")).into_iter().flatten().flatten();
        let in_memory = open.map(|entry| entry.path()).filter(|link| {
            fs::read_link(link).is_ok_and(|file| {
                file.starts_with(shared_memory::DIRECTORY) || file.to_string_lossy().starts_with("/memfd:")
            })
        });
        // Mapping a file often duplicates its descriptor.
        let blocks: BTreeMap<_, _> =
            in_memory.flat_map(fs::metadata).map(|file| ((file.dev(), file.ino()), file.blocks())).collect();
        (blocks.values().sum::<u64>() * BLOCK_BYTES).max(shared_memory::used_by(id).unwrap_or(0))
    }

    fn memory_limits(&self) -> Vec<MemoryLimit> {
        cgroup::memory_limits()
    }
}

fn pid(id: u32) -> Option<Pid> {
    Pid::from_raw(i32::try_from(id).ok()?)
}

fn send(id: u32, signal: Signal) {
    let _ = pid(id).map(|pid| kill_process(pid, signal));
}

/// A process chooses its name, which need not be UTF-8.
fn read(id: u32, file: &str) -> String {
    String::from_utf8_lossy(&fs::read(format!("/proc/{id}/{file}")).unwrap_or_default()).into_owned()
}

/// Returns the parent's id, and the process as its own ancestor.
/// Source: proc_pid_stat(5).
fn parse_stat(id: u32, stat: &str) -> Option<(u32, Descendant)> {
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
    let (state, parent, group, threads) = (fields.next()?, fields.next()?, fields.next()?, fields.nth(14)?);
    // The state is that of the first thread alone.
    let is_zombie = state == "Z" && threads == "1";
    Some((
        parent.parse().ok()?,
        Descendant { id, ancestor: id, ancestor_group: group.parse().ok()?, is_zombie },
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_cannot_imitate_fields_and_a_zombie_has_no_other_threads() {
        for (threads, is_zombie) in [(1, true), (2, false)] {
            let stat = format!("9 (a) S 1 1) Z 7 8 8 0 -1 0 0 0 0 0 0 0 0 0 20 0 {threads} 0 5");
            assert_eq!(
                parse_stat(9, &stat),
                Some((7, Descendant { id: 9, ancestor: 9, ancestor_group: 8, is_zombie }))
            );
        }
    }
}
