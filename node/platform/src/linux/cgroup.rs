//! Reads the memory limits of this process's control groups. It writes nothing, since a pod mounts them read-only.

use std::fs;
use std::path::Path;

use crate::MemoryLimit;

/// Version 1 shows a missing limit as a number above this.
const UNLIMITED_BYTES: u64 = 1 << 60;

pub(super) fn memory_limits() -> Vec<MemoryLimit> {
    limits_in(Path::new("/sys/fs/cgroup"), &fs::read_to_string("/proc/self/cgroup").unwrap_or_default())
}

/// A container may have its own group mounted as the root, so missing directories are skipped.
fn limits_in(root: &Path, membership: &str) -> Vec<MemoryLimit> {
    let mut limits = Vec::new();
    for (controllers, path) in membership.lines().filter_map(|line| line.split_once(':')?.1.split_once(":/"))
    {
        let groups = Path::new(path).ancestors();
        if controllers.is_empty() {
            limits.extend(groups.filter_map(|group| version_2(&root.join(group))));
        } else if controllers.split(',').any(|name| name == "memory") {
            limits.extend(groups.filter_map(|group| version_1(&root.join(controllers).join(group))));
        }
    }
    limits
}

fn version_2(group: &Path) -> Option<MemoryLimit> {
    // Above `memory.high` the kernel stalls every process of the group.
    let limit_bytes = ["memory.max", "memory.high"].iter().filter_map(|file| number(group, file)).min()?;
    let before = number(group, "memory.current")?;
    let stat = fs::read_to_string(group.join("memory.stat")).ok()?;
    // Caches that grow or shrink between these reads must not count as used.
    let current = before.min(number(group, "memory.current")?);
    let caches = sum_of(&stat, &["active_file", "inactive_file", "slab_reclaimable"]);
    Some(MemoryLimit { limit_bytes, used_bytes: current.saturating_sub(caches) })
}

fn version_1(group: &Path) -> Option<MemoryLimit> {
    let limit_bytes = number(group, "memory.limit_in_bytes").filter(|bytes| *bytes < UNLIMITED_BYTES)?;
    let stat = fs::read_to_string(group.join("memory.stat")).ok()?;
    Some(MemoryLimit { limit_bytes, used_bytes: sum_of(&stat, &["total_rss", "total_shmem"]) })
}

fn number(group: &Path, file: &str) -> Option<u64> {
    fs::read_to_string(group.join(file)).ok()?.trim().parse().ok()
}

/// Adds the numbers in the lines of the form `NAME NUMBER`.
pub(super) fn sum_of(text: &str, names: &[&str]) -> u64 {
    let value = |line: &str| {
        let mut words = line.split_whitespace();
        words.next().filter(|name| names.contains(name))?;
        words.next()?.parse::<u64>().ok()
    };
    text.lines().filter_map(value).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limits(membership: &str, files: &[(&str, &str)]) -> Vec<(u64, u64)> {
        let root = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, format!("{text}\n")).unwrap();
        }
        limits_in(root.path(), membership).iter().map(|one| (one.limit_bytes, one.used_bytes)).collect()
    }

    #[test]
    fn version_2_counts_all_but_caches_in_every_limited_group() {
        let files = [
            ("memory.max", "2000"),
            ("memory.high", "max"),
            ("memory.current", "1900"),
            (
                "memory.stat",
                "anon 500\nfile 1300\nshmem 100\nactive_file 200\ninactive_file 1000\nslab_reclaimable 50",
            ),
            ("slice/memory.max", "max"),
            ("slice/unit/memory.max", "900"),
            ("slice/unit/memory.high", "800"),
            ("slice/unit/memory.current", "30"),
            ("slice/unit/memory.stat", "anon 30"),
        ];
        assert_eq!(limits("0::/\n", &files), [(2000, 650)]);
        assert_eq!(limits("0::/slice/unit\n", &files), [(800, 30), (2000, 650)]);
    }

    #[test]
    fn version_1_is_found_at_the_root_of_a_container() {
        for (limit, expected) in [("2000", vec![(2000, 600)]), ("9223372036854771712", Vec::new())] {
            let stat = "rss 1\ntotal_cache 900\ntotal_rss 500\ntotal_shmem 100";
            let files = [("memory/memory.limit_in_bytes", limit), ("memory/memory.stat", stat)];
            assert_eq!(limits("4:memory:/docker/abc\n1:cpu:/\n0::/\n", &files), expected);
        }
    }
}
