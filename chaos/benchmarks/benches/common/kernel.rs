//! What the kernel counts of processes, beside their CPU time.

/// What processes did so far, as the kernel counts it.
#[derive(Clone, Copy, Default)]
pub struct Kernel {
    /// How often a thread was woken after it had waited.
    pub waits: u64,
    /// Bytes that went towards a disk.
    pub bytes_written: u64,
}

impl Kernel {
    pub fn of(pids: &[u32]) -> Self {
        pids.iter().fold(Self::default(), |all, pid| Self {
            waits: all.waits + waits(*pid).unwrap_or(0),
            bytes_written: all.bytes_written + bytes_written(*pid).unwrap_or(0),
        })
    }

    pub fn since(self, before: Self) -> Self {
        Self {
            waits: self.waits.saturating_sub(before.waits),
            bytes_written: self.bytes_written.saturating_sub(before.bytes_written),
        }
    }
}

fn waits(pid: u32) -> Option<u64> {
    let threads = std::fs::read_dir(format!("/proc/{pid}/task")).ok()?;
    let waits = threads.flatten().filter_map(|thread| {
        let status = std::fs::read_to_string(thread.path().join("status")).ok()?;
        number_after(&status, "voluntary_ctxt_switches:")
    });
    Some(waits.sum())
}

fn bytes_written(pid: u32) -> Option<u64> {
    number_after(&std::fs::read_to_string(format!("/proc/{pid}/io")).ok()?, "write_bytes:")
}

fn number_after(text: &str, name: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(name))?.trim().parse().ok()
}
