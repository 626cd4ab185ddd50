//! The port through which administration calls a node's sinks. Errors are messages for the caller, without secrets.

use std::ops::RangeInclusive;
use std::pin::Pin;

use only1mcp_domain::model::Sink;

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
}
