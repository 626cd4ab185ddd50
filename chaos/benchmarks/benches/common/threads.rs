//! The CPU time of a node by kind of thread. A kind with one thread limits a node however many cores it has.

use std::collections::BTreeMap;
use std::time::Duration;

/// Each kind, and how the kernel names its threads. All other threads are background threads.
pub const KINDS: [(&str, &str); 5] = [
    ("calls", "calls"),
    ("consensus", "consensus"),
    ("log", "raft-log"),
    ("journal", "journal"),
    ("background", ""),
];

/// The position in [`KINDS`] and the CPU time of each thread of a process, by its id.
#[derive(Clone, Default)]
pub struct Threads(BTreeMap<String, (usize, Duration)>);

impl Threads {
    pub fn of(pid: u32) -> Self {
        let tasks = std::fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
        let read = |task: std::fs::DirEntry| {
            let text = |file: &str| std::fs::read_to_string(task.path().join(file)).ok();
            let name = text("comm")?;
            let kind = KINDS.iter().position(|(_, prefix)| name.starts_with(prefix))?;
            let time = Duration::from_nanos(text("schedstat")?.split(' ').next()?.parse().ok()?);
            Some((task.file_name().into_string().ok()?, (kind, time)))
        };
        Self(tasks.filter_map(read).collect())
    }

    /// Returns the time of each kind since `before`. Threads that have ended meanwhile are not counted.
    pub fn since(&self, before: &Self) -> [Duration; KINDS.len()] {
        let mut times = [Duration::ZERO; KINDS.len()];
        for (id, (kind, time)) in &self.0 {
            times[*kind] += time.saturating_sub(before.0.get(id).map_or(Duration::ZERO, |(_, time)| *time));
        }
        times
    }
}
