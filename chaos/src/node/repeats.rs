//! Simulates a network that repeats messages: some batches are proposed again later, after newer ones.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_cluster::{AppliedNote, OnSync, ProposeError};
use only1mcp_domain::State;
use only1mcp_domain::activity::Record;
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_enforcer::ClusterPort;
use only1mcp_ports::ConsensusPort;
use only1mcp_proto::codec::decode_records;
use tokio::sync::{broadcast, watch};
use tokio::time::{Duration, Instant, sleep};

use super::SimHost;
use crate::shared::locked;

const REPEATED_PERCENT: u64 = 4;
const REPEAT_WITHIN: Duration = Duration::from_secs(1);

pub struct RepeatingPort {
    pub inner: Arc<ConsensusPort>,
    pub host: Arc<SimHost>,
}

impl RepeatingPort {
    fn maybe_repeat(&self, entry: &Entry, records: &Bytes) {
        let (repeated, delay) = {
            let mut rng = locked(&self.host.repeats);
            let delay = if rng.percent(50) { rng.ms(0, 40) } else { rng.ms(40, 2_000) };
            (rng.percent(REPEATED_PERCENT), delay)
        };
        if !repeated || locked(&self.host.shared.oracle).faults_over {
            return;
        }
        locked(&self.host.shared.oracle).count_fault("batch repeated");
        let (inner, entry, records) = (self.inner.clone(), entry.clone(), records.clone());
        tokio::spawn(async move {
            sleep(delay).await;
            // The result does not matter, because the batch's sender waits for the first proposal.
            let _ = inner.propose_batch(entry, records, None, Instant::now() + REPEAT_WITHIN).await;
        });
    }
}

/// Logs a batch's ledger records and the waiting calls, for `RUST_LOG=only1mcp_chaos=debug`.
fn log_batch(port: &RepeatingPort, entry: &Entry, records: &Bytes) {
    let Command::Activity(batch) = &entry.command else { return };
    let state = port.inner.state();
    let records: Vec<String> = decode_records(records).iter().flatten().filter_map(describe).collect();
    let waiters = state.ledger.waiters.iter().map(|(place, waiter)| {
        format!("{place:?} call {} of node {} until {}", waiter.call, waiter.node, waiter.until.0)
    });
    let ms = port.host.shared.time.ms();
    tracing::debug!(
        ms,
        node = port.host.node.0,
        sequence = batch.sequence,
        applied = state.last_applied,
        log_time = state.log_time.0,
        "{records:?}; in line: {:?}",
        waiters.collect::<Vec<_>>()
    );
}

fn describe(record: &Record) -> Option<String> {
    match record {
        Record::Admission(admission) => Some(format!("admits {}", admission.call)),
        Record::Completion(completion) => Some(format!("ends {}", completion.call)),
        Record::Ask(ask) => {
            let parts = ask.parts.iter().map(|part| format!("{} {} {}", part.account, part.need, part.want));
            let parts: Vec<String> = parts.collect();
            Some(format!("asks for {}{}: {parts:?}", ask.call, if ask.direct { " directly" } else { "" }))
        }
        Record::Return(parts) => {
            let parts: Vec<String> =
                parts.iter().map(|part| format!("{} {}", part.account, part.amount)).collect();
            Some(format!("returns {parts:?}"))
        }
        _ => None,
    }
}

impl ClusterPort for RepeatingPort {
    fn node(&self) -> NodeId {
        self.inner.node()
    }

    fn state(&self) -> Arc<State> {
        self.inner.state()
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.inner.applied()
    }

    fn notes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.inner.notes()
    }

    fn changes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.inner.changes()
    }

    fn propose(
        &self,
        entry: Entry,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, ProposeError>> {
        self.inner.propose(entry, deadline)
    }

    fn propose_batch(
        &self,
        entry: Entry,
        records: Bytes,
        on_sync: Option<OnSync>,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, ProposeError>> {
        if tracing::enabled!(tracing::Level::DEBUG) {
            log_batch(self, &entry, &records);
        }
        self.maybe_repeat(&entry, &records);
        self.inner.propose_batch(entry, records, on_sync, deadline)
    }

    fn is_alone(&self) -> bool {
        self.inner.is_alone()
    }

    fn log_was_cut(&self) -> bool {
        self.inner.log_was_cut()
    }

    fn read_index(&self, deadline: Instant) -> BoxFuture<'_, Option<u64>> {
        self.inner.read_index(deadline)
    }
}
