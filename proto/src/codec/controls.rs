//! The results of control checks, and the command that records them.

use only1mcp_domain::model::{CheckReport, CheckResult};

use super::messages::messages;
use crate::model;

messages! {
    CheckResult <=> model::CheckResult {
        tenant: text, id: text, status, finding, remedy, controls, observed_at_ms, since_ms, summarized_at_ms,
    }
    CheckReport <=> model::CheckReport { tenant: text, fence, results: message_list }
}
