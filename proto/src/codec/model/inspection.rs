//! Inspection rules and findings.

use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{
    CustomDetector, InspectedCalls, InspectionAction, InspectionExemption, InspectionRule, NotChecked, Place,
    ValueDigest,
};
use only1mcp_domain::time::TimestampMs;

use crate::codec::error::DecodeError;
use crate::codec::messages::messages;
use crate::codec::parts::{Text, named_texts, optional_text, text, write_text};
use crate::model;

named_texts! {
    Place: "is not one of arguments, results, errors, progress",
    InspectionAction: "is not one of observe, mask, require_approval, refuse",
    NotChecked: "is not one of allow, refuse",
    InspectedCalls: "is not one of mcp, models",
}

impl Text for ValueDigest {
    fn read(text: &str) -> Result<Self, String> {
        Self::parse(text).ok_or_else(|| "is not a digest".to_owned())
    }

    fn to_wire(&self) -> String {
        self.as_str().to_owned()
    }
}

impl From<&InspectionExemption> for model::InspectionExemption {
    fn from(record: &InspectionExemption) -> Self {
        Self {
            tenant: record.tenant.to_wire(),
            id: record.id.to_wire(),
            rule: record.rule.to_wire(),
            tools: record.tools.to_wire(),
            place: write_text(record.place.as_ref()),
            kind: record.kind.clone(),
            pointer: record.pointer.clone(),
            value: String::new(),
            value_digest: write_text(record.value.as_ref()),
            reason: record.reason.clone(),
            expires_at_ms: record.expires_at.map(|at| at.0),
        }
    }
}

/// Leaves out the message's `value`, for which the record has no field: the caller makes a digest of it.
impl TryFrom<model::InspectionExemption> for InspectionExemption {
    type Error = DecodeError;

    fn try_from(wire: model::InspectionExemption) -> Result<Self, DecodeError> {
        Ok(Self {
            tenant: text("InspectionExemption.tenant", &wire.tenant)?,
            id: text("InspectionExemption.id", &wire.id)?,
            rule: text("InspectionExemption.rule", &wire.rule)?,
            tools: text("InspectionExemption.tools", &wire.tools)?,
            place: optional_text("InspectionExemption.place", wire.place.as_deref())?,
            kind: wire.kind,
            pointer: wire.pointer,
            value: optional_text("InspectionExemption.value_digest", wire.value_digest.as_deref())?,
            reason: wire.reason,
            expires_at: wire.expires_at_ms.map(TimestampMs),
        })
    }
}

messages! {
    InspectionRule <=> model::InspectionRule {
        tenant: text, id: text, tools: text, roles: text_list, except_roles: text_list, priority, patterns,
        detectors, custom_detectors: message_list, input_schema, checker, places: text_list, action: text,
        approvers: unless_default, approval_ms, description, not_checked: optional_text, allow_placeholders,
        only: optional_text,
    }
    CustomDetector <=> model::CustomDetector { name, regex, keywords }
    Finding <=> model::Finding { rule: text, action: text, place: text, kind, pointer, count }
}
