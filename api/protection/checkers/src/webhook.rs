//! The webhook protocol, which `deploy/manual/guides/detectors.md` documents. Its members are a public interface.

use only1mcp_domain::limits;
use only1mcp_domain::model::{InspectionAction, InspectionRule, Place};
use only1mcp_inspection::{Examination, rewrite};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use crate::check::{Checked, Subject};
use crate::error::CheckError;

const VERSION: u32 = 1;

#[derive(Serialize)]
struct Question<'q> {
    version: u32,
    tenant: &'q str,
    principal: &'q str,
    tool: &'q str,
    rule: &'q str,
    place: &'q str,
    content: &'q RawValue,
}

#[derive(Deserialize)]
struct Answer<'a> {
    decision: Decision,
    kind: Option<String>,
    #[serde(borrow)]
    content: Option<&'a RawValue>,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Decision {
    Pass,
    Refuse,
    Change,
}

/// Absent arguments are an empty object.
fn content(json: &str) -> &str {
    if matches!(json, "" | "null") { "{}" } else { json.trim() }
}

pub(crate) fn request_body(subject: Subject<'_>) -> Result<String, CheckError> {
    let not_json = |_: serde_json::Error| CheckError::UnsupportedContent("it is not JSON");
    let question = Question {
        version: VERSION,
        tenant: subject.rule.tenant.as_str(),
        principal: subject.principal.as_str(),
        tool: subject.item,
        rule: subject.rule.id.as_str(),
        place: subject.place.name(),
        content: serde_json::from_str(content(subject.json)).map_err(not_json)?,
    };
    serde_json::to_string(&question).map_err(not_json)
}

pub(crate) fn apply(
    subject: Subject<'_>,
    body: &[u8],
    examination: &mut Examination,
) -> Result<Checked, CheckError> {
    let answer: Answer<'_> = serde_json::from_slice(body)
        .map_err(|_| CheckError::InvalidResponse("it needs a decision of pass, refuse or change"))?;
    let rule = subject.rule;
    let (default_kind, action, checked) = match answer.decision {
        Decision::Pass => return Ok(Checked::Unchanged),
        // A refusal says nothing about what to mask.
        Decision::Refuse if rule.action == InspectionAction::Mask => {
            ("refused", InspectionAction::Refuse, Checked::Unchanged)
        }
        Decision::Refuse => ("refused", rule.action, Checked::Unchanged),
        Decision::Change => {
            let changed = replacement(subject, answer.content)?;
            if rule.enforces() {
                ("changed", InspectionAction::Mask, Checked::Replaced(changed))
            } else {
                ("changed", rule.action, Checked::Unchanged)
            }
        }
    };
    let kind = answer.kind.as_deref().filter(|kind| !kind.is_empty()).unwrap_or(default_kind);
    let kind = format!("webhook.{kind}");
    if examination.exemptions.covers(rule, subject.place, &kind, "", None) {
        return Ok(Checked::Unchanged);
    }
    examination.add(&InspectionRule { action, ..rule.clone() }, subject.place, &kind, "", 1);
    Ok(checked)
}

/// Checks new content against the bounds that the gateway sets for a client's or an upstream's.
fn replacement(subject: Subject<'_>, new: Option<&RawValue>) -> Result<String, CheckError> {
    let new = new.ok_or(CheckError::InvalidResponse("a change needs content"))?.get();
    // The first character of JSON tells objects, lists and strings apart.
    if new.chars().next() != content(subject.json).chars().next() {
        return Err(CheckError::InvalidResponse("its content has a different JSON type than the original"));
    }
    if subject.place == Place::Arguments && new.len() > limits::BODY_BYTES_MAX {
        return Err(CheckError::InvalidResponse("its content is too large for arguments"));
    }
    rewrite(new, subject.place, &mut |_| None)
        .map_err(|_| CheckError::InvalidResponse("its content is nested too deeply"))?;
    // In valid JSON, line breaks are only whitespace. In stdio and event streams they would end the message.
    Ok(new.replace(['\n', '\r'], ""))
}
