//! Delivers the audit trail to sinks and budget webhooks, evaluates alerts, and runs schedules. This crate makes no decisions about the
//! state, and reaches the cluster only through [`ports`].
//!
//! Each sink, webhook, alert and schedule is a *singleton job*. The log assigns it to one node ([`plan`], executed by the
//! leader), and the log index of the assignment fences that node's reports. The node reads its own trail from the
//! replicated cursor, sends the selected events in order, retries until the receiver accepts them, and then advances
//! the cursor. An alert sends nothing: its notifications become events, which sinks deliver.
//!
//! A node sends only while its state is fresh, so a partitioned node stops before its job is reassigned ([`silence`]).
//! Delivery is at least once, because a node may crash between the response and the commit. Receivers deduplicate by
//! the event's index and hash.
//!
//! Start at `runner.rs`, then `worker.rs`. `form/` has the output formats, `receiver/` the protocol of each receiver,
//! and `VENDORS.md` the vendor documentation that they rely on.

mod alert;
mod assign;
mod attempt;
mod backoff;
mod batch;
mod budget;
mod erasable;
mod form;
mod inspect;
mod metrics;
pub mod ports;
mod receiver;
mod runner;
mod schedule;
mod selection;
mod sign;
mod totals;
mod worker;

pub use assign::{Assignment, plan, silence};
pub use metrics::MetricsSnapshot;
pub use runner::Runner;
