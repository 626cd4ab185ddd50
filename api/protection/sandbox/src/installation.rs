//! Lets one process at a time install an upstream. Launchers such as `npx` download into the home directory when they
//! start, and fail on what another one has left unfinished.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use only1mcp_domain::model::{SandboxMode, Transport, Upstream};
use only1mcp_domain::time::TimestampMs;
use parking_lot::Mutex;
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};
use tokio::task::spawn_blocking;
use tokio::time::{Duration, Instant};

use crate::Layout;
use crate::layout::{create_private, marker_of, set_aside, short_digest};

/// How long processes start in parallel after one has answered. Later, a launcher may find a new version to install.
const PARALLEL_PERIOD: Duration = Duration::from_secs(600);
const REMEMBERED_PERIOD: Duration = Duration::from_secs(7 * 86_400);
/// The marker of a home directory in which no process has answered yet. Afterwards it names the command that did.
const UNFINISHED: &str = "unfinished";

/// The starts of each upstream on this node, by home directory.
#[derive(Default)]
pub struct Installations(Mutex<BTreeMap<PathBuf, Arc<AsyncMutex<Starts>>>>);

#[derive(Default)]
struct Starts {
    /// When the last turn began or succeeded, and for which version of the record.
    last: Option<(Instant, TimestampMs)>,
    outcome: Outcome,
    /// Holds even if the marker could not be written.
    has_answered: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Outcome {
    #[default]
    Unusable,
    /// The process ended by itself, and the next may continue with its downloads.
    Resumable,
    Answered,
}

/// The right to be the only starting process of an upstream. Keep it until the process has answered or ended.
pub struct Turn {
    starts: OwnedMutexGuard<Starts>,
    marker: Option<PathBuf>,
    command: String,
    is_resumed: bool,
    is_installed: bool,
    has_packages: bool,
}

impl Installations {
    /// Waits for the turn before it. Returns `None` if the process may start in parallel with others.
    pub async fn turn(&self, layout: &Layout, upstream: &Upstream) -> Option<Turn> {
        let Transport::Stdio { command, args, .. } = &upstream.transport else { return None };
        let home = layout.home_of(upstream);
        let mut starts = self.starts_in(&home).lock_owned().await;
        let is_same = starts.last.is_some_and(|(_, version)| version == upstream.updated_at);
        let before =
            if is_same && starts.is_within(PARALLEL_PERIOD) { starts.outcome } else { Outcome::Unusable };
        if before == Outcome::Answered {
            return None;
        }
        let is_installed = is_same && starts.outcome == Outcome::Answered;
        let is_first = starts.last.replace((Instant::now(), upstream.updated_at)).is_none();
        starts.outcome = Outcome::Unusable;
        let mut turn = Turn {
            starts,
            marker: (upstream.sandbox_mode() != SandboxMode::Disabled).then(|| marker_of(&home)),
            command: short_digest(&format!("{command}\0{}", args.join("\0"))),
            is_resumed: before == Outcome::Resumable,
            is_installed,
            has_packages: false,
        };
        let prepare = move || {
            if let Err(error) = turn.prepare(&home, is_first) {
                tracing::warn!(%error, home = %home.display(), "cannot prepare an upstream's home directory");
            }
            turn
        };
        spawn_blocking(prepare).await.ok()
    }

    fn starts_in(&self, home: &Path) -> Arc<AsyncMutex<Starts>> {
        let mut all = self.0.lock();
        all.retain(|_, starts| {
            Arc::get_mut(starts).is_none_or(|idle| idle.get_mut().is_within(REMEMBERED_PERIOD))
        });
        all.entry(home.to_owned()).or_default().clone()
    }
}

impl Starts {
    fn is_within(&self, period: Duration) -> bool {
        self.last.is_some_and(|(at, _)| at.elapsed() < period)
    }
}

impl Turn {
    /// Empties a home directory that has never worked. One without a marker is from an earlier release, and stays.
    fn prepare(&mut self, home: &Path, is_first: bool) -> io::Result<()> {
        let Some(marker) = &self.marker else { return Ok(()) };
        if !home.try_exists()? {
            self.is_installed = false;
            create_private(home)?;
            return fs::write(marker, UNFINISHED);
        }
        let marked = fs::read_to_string(marker).unwrap_or_default();
        self.is_installed = marked == self.command;
        self.has_packages = crate::packages::are_installed(home);
        // An earlier release, which updates no marker, may have used the directory since.
        self.is_resumed |= is_first;
        if marked == UNFINISHED && !self.is_resumed && !self.starts.has_answered {
            set_aside(home)?;
        }
        Ok(())
    }

    /// Whether this command line is known to have answered in this home directory.
    pub fn is_installed(&self) -> bool {
        self.is_installed
    }

    /// Whether a start could install or update something that the users' home directories share.
    pub fn may_install(&self) -> bool {
        !self.is_installed || self.has_packages
    }

    /// Records that the process has answered. From now on the directory may hold data, and only a reset empties it.
    pub async fn answered(mut self) {
        self.starts.outcome = Outcome::Answered;
        self.starts.has_answered = true;
        self.starts.last = self.starts.last.map(|(_, version)| (Instant::now(), version));
        let Some(marker) = self.marker.take().filter(|_| !self.is_installed) else { return };
        let command = self.command.clone();
        let write = move || fs::write(&marker, command).and_then(|()| fs::File::open(&marker)?.sync_all());
        if let Ok(Err(error)) = spawn_blocking(write).await {
            tracing::warn!(%error, "cannot record an upstream's installation in sandbox_dir");
        }
    }

    /// Records that the process has ended without an answer, and was not interrupted.
    pub fn failed(mut self) {
        if !self.is_resumed {
            self.starts.outcome = Outcome::Resumable;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{advance, timeout};

    use super::*;
    use crate::layout::tests::sample;

    #[tokio::test(start_paused = true)]
    async fn starts_wait_until_one_has_answered() {
        let ((_directory, layout, upstream), all) = (sample(), Installations::default());
        let first = all.turn(&layout, &upstream).await.unwrap();
        assert!(!first.is_installed());
        assert!(timeout(PARALLEL_PERIOD * 2, all.turn(&layout, &upstream)).await.is_err());
        first.answered().await;
        assert!(all.turn(&layout, &upstream).await.is_none());
        advance(PARALLEL_PERIOD).await;
        let later = all.turn(&layout, &upstream).await.unwrap();
        assert!(later.is_installed());
        later.answered().await;

        let transport = Transport::Stdio { command: "uvx".into(), args: Vec::new(), env: BTreeMap::new() };
        let changed = Upstream { transport, updated_at: TimestampMs(2), ..upstream };
        assert!(!all.turn(&layout, &changed).await.unwrap().is_installed());
    }

    #[tokio::test]
    async fn only_a_home_that_never_worked_is_emptied() {
        let ((_directory, layout, upstream), all) = (sample(), Installations::default());
        let home = layout.home_of(&upstream);
        let start = async |all: &Installations, finds_remains: bool| {
            let turn = all.turn(&layout, &upstream).await.unwrap();
            assert_eq!(fs::create_dir(home.join(".npm")).is_err(), finds_remains);
            turn
        };
        drop(start(&all, false).await);
        fs::write(home.join("data"), "").unwrap();
        let all = Installations::default();
        start(&all, true).await.failed();
        start(&all, false).await.failed();
        start(&all, true).await.failed();
        start(&all, false).await.answered().await;
        assert!(crate::layout::remains_of(&home).join("data").exists());
        let restarted = Installations::default();
        drop(start(&restarted, true).await);
        drop(start(&restarted, true).await);
        fs::remove_file(marker_of(&home)).unwrap();
        drop(start(&restarted, true).await);
        drop(start(&restarted, true).await);
    }
}
