//! Local enforcement: the compiled policy, freshness, the admission of calls and the batching of a node's activity.
//!
//! It opens no socket and no file: the cluster, the journal, clocks and randomness come in through `ports.rs`. Start at
//! `enforcer.rs`, which runs the admission of one call: `judge.rs` decides whether it is allowed, `needs.rs` computes
//! its holds, `local_allowances` grants them, and `batcher` makes the record durable and replicated. `service.rs` runs
//! all of them.

mod admitted;
mod agent_session;
mod allowance;
mod approvals;
mod audit_reads;
mod authenticate;
mod batcher;
#[doc(hidden)]
pub mod bench;
mod call;
mod checkpoints;
mod declared;
mod deliver;
mod delivered_tokens;
mod digests;
mod enforcer;
mod estimates;
mod expose;
mod fallback;
mod freshness;
mod incarnation;
mod journal_record;
mod judge;
mod key_use;
mod local_allowances;
mod metrics;
mod model_calls;
#[cfg(feature = "mutants")]
mod mutants;
mod needs;
mod objections;
mod pace;
mod ports;
mod preview;
mod priced;
mod recall;
mod recover;
mod refusals;
mod refuse;
mod refused_keys;
mod routes;
#[cfg(test)]
mod samples;
mod seal_mode;
mod service;
mod serving_model;
mod session_permit;
mod subjects;
mod truncate;
mod verified_keys;
mod view;
mod zones;

pub use admitted::Admitted;
pub use batcher::ActivityError;
pub use enforcer::Enforcer;
pub use freshness::Freshness;
pub use incarnation::close_journal_entry;
pub use metrics::{Buckets, BucketsSnapshot, Metrics, MetricsSnapshot};
pub use ports::{Clock, ClusterPort, Entropy, Flushed, JournalPort, JournalRecordAt, Parts};
pub use preview::{LimitUse, Note, Obstacle, Outlook, Preview};
pub use recall::RecallUnknown;
pub use recover::journal_end;
pub use routes::{CompiledRoute, RouteKey};
pub use service::Service;
pub use session_permit::SessionPermit;
pub use view::View;
pub use zones::SystemZones;
