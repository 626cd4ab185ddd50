//! Judges the health of a running cluster, for `only1mcp doctor` and the console. Start at `checks.rs`.

mod capacity;
mod checks;
mod collect;
mod derived;
mod findings;
mod left_out;
mod log_damage;
mod member_checks;
mod metrics;
mod network;
mod next_start;
mod not_checked;
mod recovery_point;
mod sandbox;
mod secrets;

pub use capacity::{capacity_warnings, check_capacity};
pub use checks::{Member, check, pending_feature_level};
pub use collect::Observation;
pub use derived::DerivedState;
pub use findings::{Finding, Findings, Note, Verdict};
pub use left_out::{left_out_subject, upstreams_with_left_out_items};
pub use log_damage::log_damage_advice;
pub use member_checks::CERTIFICATE_DAYS_MIN;
pub use metrics::{Metrics, MetricsUnread, Sample, milliseconds};
pub use recovery_point::is_recovery_point_current;
