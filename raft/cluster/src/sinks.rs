//! The port through which administration calls a node's sinks. Errors are messages for the caller, without secrets.

use std::ops::RangeInclusive;
use std::pin::Pin;
use std::time::Duration;

use only1mcp_domain::model::{Alert, Sink};

pub type SinkAnswer<'a, T> = Pin<Box<dyn Future<Output = Result<T, String>> + Send + 'a>>;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Lag {
    /// The number of events since the oldest one that the sink has not received.
    pub events: u64,
    /// How long that event is overdue.
    pub ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Resend {
    Nothing,
    Missing,
    /// The receiver is not asked.
    All,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Reconciled {
    pub compared: u64,
    /// Audit indexes.
    pub missing: Vec<u64>,
    /// The last index that was checked.
    pub to: u64,
}

/// One instance that an alert would have fired.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Firing {
    /// The audit index and the log time of the event that fired it.
    pub index: u64,
    pub at_ms: u64,
    pub tenant: String,
    pub principal: String,
    /// The id of the key that caused it; may be empty.
    pub key: String,
    pub evidence: String,
    /// The occurrences until it would have resolved.
    pub count: u64,
    pub revokes_key: bool,
}

/// The result of running an alert over the past.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Replayed {
    /// The first ones, oldest first.
    pub firings: Vec<Firing>,
    pub total: u64,
    pub keys_revoked: u64,
    /// The events whose address this node could not decrypt.
    pub unreadable: u64,
    /// Whether it reached the end of the trail, and otherwise which log time.
    pub is_complete: bool,
    pub reached_ms: u64,
}

pub trait SinksPort: Send + Sync + 'static {
    fn lag<'a>(&'a self, sink: &'a Sink) -> SinkAnswer<'a, Lag>;

    /// The sink's delivery guarantee.
    fn guarantee(&self, sink: &Sink) -> &'static str;

    /// Sends a message that is marked as a test.
    fn test<'a>(&'a self, sink: &'a Sink) -> SinkAnswer<'a, ()>;

    /// Compares the beginning of a range of audit indexes, from the log time `from_ms` on, with what the receiver has.
    fn reconcile<'a>(
        &'a self,
        sink: &'a Sink,
        range: RangeInclusive<u64>,
        from_ms: u64,
        resend: Resend,
    ) -> SinkAnswer<'a, Reconciled>;

    /// Evaluates an alert as if it had been enabled at the log time `from_ms`, and stops after about `time_max`.
    fn replay<'a>(&'a self, alert: &'a Alert, from_ms: u64, time_max: Duration) -> SinkAnswer<'a, Replayed>;
}
