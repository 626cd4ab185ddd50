//! What the state machine publishes to the rest of the node: the state last applied, its index, and a note per entry.

use std::sync::Arc;

use arc_swap::ArcSwap;
use only1mcp_domain::State;
use only1mcp_domain::limits;
use tokio::sync::{SetOnce, broadcast, watch};

use crate::AppliedNote;
use crate::call_sizes::CallSizes;
use crate::compare_states::DigestPoint;
use crate::network::UrgentCommits;

#[derive(Debug)]
pub struct Published {
    state: ArcSwap<State>,
    applied: watch::Sender<u64>,
    /// The same index, but not updated by activity or ticks.
    administered: watch::Sender<u64>,
    notes: broadcast::Sender<Arc<AppliedNote>>,
    /// The same notes, but only those of entries that changed more than activity. Most of a busy node's entries did not,
    /// and would wake their readers for nothing.
    changes: broadcast::Sender<Arc<AppliedNote>>,
    /// The latest state to compare with those of other nodes.
    digest_points: watch::Sender<Option<DigestPoint>>,
    /// Why this node stopped applying entries permanently.
    fault: SetOnce<String>,
    pub urgent_commits: UrgentCommits,
    pub call_sizes: CallSizes,
}

impl Published {
    pub fn new() -> Self {
        Self {
            state: ArcSwap::from_pointee(State::default()),
            applied: watch::Sender::new(0),
            administered: watch::Sender::new(0),
            notes: broadcast::Sender::new(limits::APPLIED_NOTES_MAX),
            changes: broadcast::Sender::new(limits::APPLIED_NOTES_MAX),
            digest_points: watch::Sender::new(None),
            fault: SetOnce::new(),
            urgent_commits: UrgentCommits::default(),
            call_sizes: CallSizes::default(),
        }
    }

    pub fn state(&self) -> Arc<State> {
        self.state.load_full()
    }

    pub fn applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    pub fn administered(&self) -> watch::Receiver<u64> {
        self.administered.subscribe()
    }

    pub fn publish_administered(&self, index: u64) {
        self.administered.send_replace(index);
    }

    pub fn notes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.notes.subscribe()
    }

    pub fn changes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.changes.subscribe()
    }

    /// Publishes the state first, then the index, then the notes. A task that is woken by an index or a note can
    /// therefore read at least that state.
    pub fn publish(&self, state: &Arc<State>, index: u64, notes: Vec<AppliedNote>) {
        self.state.store(Arc::clone(state));
        self.applied.send_replace(index);
        for note in notes {
            let note = Arc::new(note);
            // An error only means that nobody is subscribed yet.
            if note.resync || !note.effects.is_empty() {
                let _ = self.changes.send(note.clone());
            }
            let _ = self.notes.send(note);
        }
    }

    pub fn publish_digest_point(&self, point: DigestPoint) {
        self.digest_points.send_replace(Some(point));
    }

    pub fn digest_points(&self) -> watch::Receiver<Option<DigestPoint>> {
        self.digest_points.subscribe()
    }

    pub fn fail(&self, why: String) {
        tracing::error!(why, "applying stopped");
        let _ = self.fault.set(why);
    }

    pub async fn failed(&self) {
        self.fault.wait().await;
    }

    pub fn fault(&self) -> Option<&str> {
        self.fault.get().map(String::as_str)
    }
}
