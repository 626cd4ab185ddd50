//! Inspection rules and findings.

use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{CustomDetector, InspectionAction, InspectionRule, Place};

use crate::codec::messages::messages;
use crate::codec::parts::Text;
use crate::model;

impl Text for Place {
    fn read(text: &str) -> Result<Self, String> {
        Self::parse(text).ok_or_else(|| "is not one of arguments, results, errors, progress".to_owned())
    }

    fn to_wire(&self) -> String {
        self.name().to_owned()
    }
}

impl Text for InspectionAction {
    fn read(text: &str) -> Result<Self, String> {
        Self::parse(text).ok_or_else(|| "is not one of observe, mask, require_approval, refuse".to_owned())
    }

    fn to_wire(&self) -> String {
        self.name().to_owned()
    }
}

messages! {
    InspectionRule <=> model::InspectionRule {
        tenant: text, id: text, tools: text, roles: text_list, except_roles: text_list, priority, patterns,
        detectors, custom_detectors: message_list, input_schema, checker, places: text_list, action: text,
        approvers: approvers, approval_ms, description,
    }
    CustomDetector <=> model::CustomDetector { name, regex, keywords }
    Finding <=> model::Finding { rule: text, action: text, place: text, kind, pointer, count }
}
