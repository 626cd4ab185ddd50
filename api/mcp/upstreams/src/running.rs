//! Orders the processes that use one home directory, so that none reads it while an earlier one is saving.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use only1mcp_domain::model::{HomeId, Upstream};
use only1mcp_mcp_protocol::ListKind;
use only1mcp_mcp_protocol::json::{Kind, Line, Message};
use parking_lot::Mutex;
use tokio_util::sync::{CancellationToken, DropGuard};

/// The requests that give a server nothing to save.
const SETUP_METHODS: [&str; 5] =
    ["initialize", "server/discover", "subscriptions/listen", "logging/setLevel", "ping"];

/// The processes of this node, and those that other nodes run for its sessions.
#[derive(Default)]
pub struct RunningProcesses(Mutex<Vec<Arc<Running>>>);

pub(crate) struct Running {
    pub(crate) upstream: Arc<Upstream>,
    /// `None` for the upstream's own directory.
    home: Option<HomeId>,
    /// Cancelled once it takes no further requests.
    pub(crate) ending: CancellationToken,
    /// Cancelled for a spare that must end before another process saves.
    pub(crate) displaced: CancellationToken,
    pub(crate) ended: CancellationToken,
    is_spare: AtomicBool,
}

impl RunningProcesses {
    /// Registers a process that ends with `stop`. Drop the guard when it has ended.
    pub(crate) fn add(
        &self,
        upstream: &Arc<Upstream>,
        home: Option<&HomeId>,
        stop: &CancellationToken,
    ) -> (Arc<Running>, DropGuard) {
        let running = Arc::new(Running {
            upstream: upstream.clone(),
            home: home.cloned(),
            ending: stop.child_token(),
            displaced: CancellationToken::new(),
            ended: CancellationToken::new(),
            is_spare: AtomicBool::new(false),
        });
        self.0.lock().push(running.clone());
        let ended = running.ended.clone().drop_guard();
        (running, ended)
    }

    pub(crate) fn in_directory(&self, upstream: &Upstream, home: Option<&HomeId>) -> Vec<Arc<Running>> {
        let mut all = self.0.lock();
        all.retain(|running| !running.ended.is_cancelled());
        // All of them share the directories that the sandbox lets them change.
        let is_common = upstream.handling.sandbox.as_ref().is_some_and(|sandbox| !sandbox.write.is_empty());
        let is_there = |running: &&Arc<Running>| {
            (&running.upstream.id, &running.upstream.tenant) == (&upstream.id, &upstream.tenant)
                && (is_common || running.home.as_ref() == home)
        };
        all.iter().filter(is_there).cloned().collect()
    }

    /// Whether a spare that started now would read its home directory too early.
    pub(crate) fn is_saving(&self, upstream: &Upstream) -> bool {
        upstream.home_mode().is_some()
            && self.in_directory(upstream, None).iter().any(|running| running.ending.is_cancelled())
    }

    /// Ends the spare in the home directory of `saving`. What it read at its start is about to become outdated, and it
    /// must neither serve that nor write it back later.
    pub(crate) async fn displace_spares(&self, saving: &Running) {
        if saving.is_idle_spare() || saving.upstream.home_mode().is_none() {
            return;
        }
        let others = self.in_directory(&saving.upstream, saving.home.as_ref());
        for spare in others.iter().filter(|other| other.displace()) {
            spare.ended.cancelled().await;
        }
    }
}

impl Running {
    /// A spare is any process that serves no client's calls yet, such as one that only lists.
    pub(crate) fn keep_as_spare(&self) {
        self.is_spare.store(true, Ordering::SeqCst);
    }

    /// Keeps a client's process a spare for as long as it only lists. Returns whether `line` asks for more.
    pub(crate) fn record_input(&self, line: &Line) -> bool {
        let Some(message) = Message::of_line(line.clone()) else { return false };
        let Kind::Request { method, .. } = &message.kind else { return false };
        if ListKind::of_method(method).is_some() {
            self.is_spare.fetch_or(self.upstream.has_process_per_client(), Ordering::SeqCst);
            return false;
        }
        let is_setup = SETUP_METHODS.contains(&method.as_str());
        self.is_spare.fetch_and(is_setup, Ordering::SeqCst);
        !is_setup
    }

    /// Turns a spare into an ordinary process. Returns false if it is ending.
    pub(crate) fn take_spare(&self) -> bool {
        !self.ending.is_cancelled() && self.is_spare.swap(false, Ordering::SeqCst)
    }

    fn is_idle_spare(&self) -> bool {
        self.is_spare.load(Ordering::SeqCst)
    }

    /// Ends it if it is a spare, and returns whether it is.
    pub(crate) fn displace(&self) -> bool {
        let is_spare = self.is_idle_spare();
        if is_spare {
            self.displaced.cancel();
            self.ending.cancel();
        }
        is_spare
    }
}
