//! Inspection rules as their administrators see them: trying rules on a sample, and reading findings from the audit trail.

mod exemptions;
mod findings;
mod rules;
mod sets;
mod trial;

pub use exemptions::{EXEMPTION_KIND, exemption_of, exemption_request, scope_of};
pub use findings::{FindingFilter, RecordedFinding};
pub use only1mcp_inspection::PLACEHOLDER_RULE;
pub use rules::{checks_of, decode_rule, places_of};
pub use sets::RuleSet;
pub use trial::{Trial, TrialOutcome, TrialResult};
