//! Grants of roles to principals.

use only1mcp_domain::model::{Grant, StandingApproval};

use crate::codec::messages::messages;
use crate::model;

messages! {
    StandingApproval <=> model::StandingApproval { rule: text, tools: text }
    Grant <=> model::Grant {
        tenant: text, id: text, principal: text, role: text, projects: text_list, conditions: message,
        waive_mfa, starts_at as starts_at_ms: optional_number, expires_at as expires_at_ms: optional_number,
        approves: optional_message, created_at as created_at_ms: number, created_by,
    }
}
