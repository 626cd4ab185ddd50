//! The progress of a long export or verification: shown on standard error, and saved in a file for a later run.

use std::io::{ErrorKind, IsTerminal as _};
use std::path::Path;

use anyhow::Context as _;
use only1mcp_storage::atomic_file::{AtomicFile, Temporary};
use tokio::time::{Duration, Instant};

/// How much work an interruption can cost.
pub(crate) const SAVE_INTERVAL: Duration = Duration::from_secs(2);

pub(crate) struct Progress {
    activity: &'static str,
    /// The index before the first event of this run, and that of the last event.
    range: (u64, u64),
    is_terminal: bool,
    began: Instant,
    shown: Option<Instant>,
    saved: Instant,
}

impl Progress {
    pub(crate) fn new(activity: &'static str, after: u64, end: u64) -> Self {
        let (began, is_terminal) = (Instant::now(), std::io::stderr().is_terminal());
        Self { activity, range: (after, end), is_terminal, began, shown: None, saved: began }
    }

    /// Reports that the events up to `index` are done: each second on a terminal, and otherwise every ten.
    pub(crate) fn show(&mut self, index: u64) {
        let period = Duration::from_secs(if self.is_terminal { 1 } else { 10 });
        if self.shown.unwrap_or(self.began).elapsed() < period {
            return;
        }
        self.shown = Some(Instant::now());
        let text = describe(self.range, index, self.began.elapsed());
        eprint!("{}: {text}{}", self.activity, if self.is_terminal { "\u{1b}[K\r" } else { "\n" });
    }

    /// Returns true whenever the state should be saved again.
    pub(super) fn is_save_due(&mut self) -> bool {
        let is_due = self.saved.elapsed() >= SAVE_INTERVAL;
        if is_due {
            self.saved = Instant::now();
        }
        is_due
    }
}

impl Drop for Progress {
    /// Clears the line.
    fn drop(&mut self) {
        if self.is_terminal && self.shown.is_some() {
            eprint!("\u{1b}[K");
        }
    }
}

fn describe((after, end): (u64, u64), index: u64, elapsed: Duration) -> String {
    let rate = (u128::from(index.saturating_sub(after)) * 1_000 / elapsed.as_millis().max(1)).max(1);
    let left = match u128::from(end.saturating_sub(index)).div_ceil(rate) {
        seconds @ ..120 => format!("{seconds} s"),
        seconds => format!("{} min", seconds / 60),
    };
    format!("event {index} of {end}, {rate} a second, {left} left")
}

/// Reads a state file; `None` if it does not exist.
pub(crate) fn read_state(path: &Path) -> anyhow::Result<Option<String>> {
    match std::fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        read => {
            let bytes = read.with_context(|| format!("cannot read {}", path.display()))?;
            Ok(Some(String::from_utf8_lossy(&bytes).into_owned()))
        }
    }
}

/// Replaces a state file atomically. Only its owner can read and write it.
pub(crate) fn write_state(path: &Path, state: &str) -> anyhow::Result<()> {
    AtomicFile::private(path)
        .replace(Temporary::Unique, state.as_bytes())
        .with_context(|| format!("cannot write {}", path.display()))
}

/// Removes a state file if it exists.
pub(crate) fn remove_state(path: &Path) -> anyhow::Result<()> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.with_context(|| format!("cannot remove {}", path.display())),
    }
}

/// The error for a state file that does not fit this run.
pub(super) fn cannot_resume(path: &Path, why: &str) -> anyhow::Error {
    anyhow::anyhow!("cannot resume from {}: {why}; delete it to start over (CANNOT_RESUME)", path.display())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_counts_only_this_run() {
        let after_two_seconds = |end, index| describe((1_000, end), index, Duration::from_secs(2));
        assert_eq!(after_two_seconds(5_000, 3_000), "event 3000 of 5000, 1000 a second, 2 s left");
        assert_eq!(after_two_seconds(603_000, 3_000), "event 3000 of 603000, 1000 a second, 10 min left");
        assert_eq!(after_two_seconds(1_010, 1_000), "event 1000 of 1010, 1 a second, 10 s left");
    }
}
