//! Inspection rules as their administrators see them: trying rules on a sample, and reading findings from the audit trail.

mod findings;
mod rules;
mod trial;

pub use findings::{FindingFilter, RecordedFinding};
pub use rules::{RECOMMENDED_RULES, checks_of, decode_rule, places_of};
pub use trial::{Trial, TrialOutcome, TrialResult};
