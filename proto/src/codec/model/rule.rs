//! Tool restrictions and explicit denies.

use only1mcp_domain::model::{DenyRule, DenySubject, RateLimit, RatePeriod, ToolRestriction};

use crate::codec::error::DecodeError;
use crate::codec::messages::messages;
use crate::codec::parts::{Text as _, required, text, wire_enum};
use crate::model;

wire_enum!(RatePeriod, model::RatePeriod, "RatePeriod", [Minute, Hour, Day]);

messages! {
    RateLimit <=> model::RateLimit { count, per: enumeration }
    ToolRestriction <=> model::ToolRestriction {
        tenant: text, id: text, tools: text, allowed_roles: text_list, rate_limit: optional_message,
        description, require_approval, when: conditions, everyone, approvers: unless_default, approval_ms, observe,
    }
    DenyRule <=> model::DenyRule {
        tenant: text, id: text, tools: text, subject: message, when: conditions,
        starts_at as starts_at_ms: optional_number, expires_at as expires_at_ms: optional_number, observe,
        description,
    }
}

impl From<&DenySubject> for model::DenySubject {
    fn from(subject: &DenySubject) -> Self {
        use model::deny_subject::Subject;
        let subject = match subject {
            DenySubject::Everyone => Subject::Everyone(model::Everyone {}),
            DenySubject::Principal(principal) => Subject::Principal(principal.to_wire()),
            DenySubject::Role(role) => Subject::Role(role.to_wire()),
        };
        Self { subject: Some(subject) }
    }
}

impl TryFrom<model::DenySubject> for DenySubject {
    type Error = DecodeError;

    fn try_from(wire: model::DenySubject) -> Result<Self, DecodeError> {
        use model::deny_subject::Subject;
        Ok(match required("DenySubject.subject", wire.subject)? {
            Subject::Everyone(_) => Self::Everyone,
            Subject::Principal(principal) => Self::Principal(text("DenySubject.principal", &principal)?),
            Subject::Role(role) => Self::Role(text("DenySubject.role", &role)?),
        })
    }
}
