//! Recording rules, and what an admission says about recording.

use only1mcp_domain::model::{PartPlan, RecordingPlan, RecordingRule};

use crate::codec::messages::messages;
use crate::model;

messages! {
    RecordingRule <=> model::RecordingRule {
        tenant: text, id: text, tools: text, except_tools: text_list, roles: text_list, only, retention_ms,
        bytes_max, description,
    }
    RecordingPlan <=> model::RecordingPlan { arguments: optional_message, result: optional_message }
    PartPlan <=> model::PartPlan { expires_at as expires_at_ms: number, bytes_max }
}
