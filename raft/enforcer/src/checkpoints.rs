//! Journals what running model calls have used, so that a restart can charge that instead of their holds.
//!
//! A *checkpoint* is the completion that a call gets if the node crashes. It never enters the log otherwise, and no call
//! waits for it. One write serves all calls.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_domain::activity::Record;
use only1mcp_domain::ids::{CallId, Incarnation};
use only1mcp_domain::price::Amounts;
use only1mcp_proto::codec::encode_records;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Duration, sleep};

use crate::journal_record::JournalRecord;
use crate::model_calls::is_output;
use crate::ports::JournalPort;
use crate::recover::{append_synced, split_into_batches};

/// The pause after a write, because admissions wait for the same disk.
const WRITE_INTERVAL: Duration = Duration::from_millis(100);
/// So many tokens of cached input cost about as much as one of output.
const INPUT_PER_OUTPUT_TOKEN: u64 = 50;

#[derive(Default)]
pub(crate) struct Checkpoints {
    calls: Mutex<Calls>,
    wake: Notify,
}

#[derive(Default)]
struct Calls {
    unwritten: BTreeMap<CallId, Record>,
    /// For each running call, a position in the journal that is not after its latest durable checkpoint.
    kept_from: BTreeMap<CallId, u64>,
    last_position: u64,
}

impl Checkpoints {
    pub(crate) fn put(&self, call: CallId, completion: Record) {
        let mut calls = self.calls.lock();
        let position = calls.last_position;
        calls.kept_from.entry(call).or_insert(position);
        calls.unwritten.insert(call, completion);
        self.wake.notify_one();
    }

    /// Forgets a call that has ended.
    pub(crate) fn remove(&self, call: CallId) {
        let mut calls = self.calls.lock();
        calls.unwritten.remove(&call);
        calls.kept_from.remove(&call);
    }

    /// Returns the oldest position in the journal that a restart would need for them.
    pub(crate) fn needed_from(&self) -> u64 {
        self.calls.lock().kept_from.values().copied().min().unwrap_or(u64::MAX)
    }

    /// Errors: the journal cannot be written, which stops the node.
    pub(crate) async fn write(
        self: Arc<Self>,
        journal: Arc<dyn JournalPort>,
        incarnation: Incarnation,
    ) -> Result<(), String> {
        loop {
            self.wake.notified().await;
            let unwritten = std::mem::take(&mut self.calls.lock().unwritten);
            for records in split_into_batches(unwritten.into_values().collect()) {
                let record =
                    JournalRecord::Checkpoints { incarnation, records: encode_records(&records).into() };
                let position = append_synced(&*journal, &record).await?;
                self.calls.lock().last_position = position;
            }
            sleep(WRITE_INTERVAL).await;
        }
    }
}

/// Whether a checkpoint of `old` is too far from `new`. Output must grow the cost by about a quarter, so the checkpoints of
/// a call are few however long it runs.
pub(crate) fn is_outdated(old: &Amounts, new: &Amounts) -> bool {
    let output = |amounts: &Amounts| {
        let units = amounts.iter().filter(|(meter, _)| is_output(*meter)).map(|(_, units)| units);
        units.fold(0, u64::saturating_add)
    };
    let size = output(old).saturating_add(old.input_tokens().unwrap_or(0) / INPUT_PER_OUTPUT_TOKEN);
    output(new).abs_diff(output(old)) > size / 4
        || new.iter().any(|(meter, units)| !is_output(meter) && old.get(meter) != Some(units))
}
