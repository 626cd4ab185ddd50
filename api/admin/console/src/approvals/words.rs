//! Requests, durations and approvers in words.

use std::collections::BTreeMap;

use maud::{Markup, html};
use only1mcp_design::{Tone, badge, format};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use crate::params::segment;
use crate::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use crate::visit::Visit;

/// Returns a duration without rounding it, as `1 hour 30 minutes`: it says how long access lasts.
pub(super) fn lasting(mut ms: u64) -> String {
    let mut parts = Vec::new();
    for (unit_ms, unit) in [(DAY_MS, "day"), (HOUR_MS, "hour"), (MINUTE_MS, "minute"), (1_000, "second")] {
        if ms >= unit_ms {
            parts.push(format::quantity(ms / unit_ms, unit, &format!("{unit}s")));
            ms %= unit_ms;
        }
    }
    if parts.is_empty() { format::duration(ms) } else { parts.join(" ") }
}

/// Returns what is requested, as `Call db__drop`.
pub(super) fn title(kind: &str, wanted: &str) -> String {
    let lead = match kind {
        "call" => "Call",
        "tool" => "Access to",
        "break_glass" => "Break-glass role",
        _ => "Role",
    };
    format!("{lead} {}", visible(wanted))
}

pub(super) fn status(approval: &pb::ApprovalInfo) -> Markup {
    match (approval.status.as_str(), approval.kind.as_str()) {
        ("waiting", _) => badge(Tone::Warning, "Waiting"),
        ("refused", _) => badge(Tone::Danger, "Rejected"),
        (_, "break_glass") => badge(Tone::Danger, "In use"),
        _ => badge(Tone::Success, "Approved"),
    }
}

pub(super) fn path(approval: &pb::ApprovalInfo) -> String {
    format!("approvals/{}", segment(&approval.id))
}

pub(super) fn is_own(visit: &Visit, approval: &pb::ApprovalInfo) -> bool {
    visit.caller.tenant == approval.tenant && visit.caller.principal == approval.principal
}

pub(super) fn name(names: &BTreeMap<String, String>, id: &str) -> String {
    visible(names.get(id).map_or(id, String::as_str))
}

/// Returns who decides, as `Ann, or anyone with the role lead`.
pub(super) fn approvers(roles: &[String], principals: &[String], names: &BTreeMap<String, String>) -> String {
    let people = principals.iter().map(|id| name(names, id)).collect::<Vec<_>>().join(", ");
    let holders = format!("with the role {}", roles.join(" or "));
    match (principals.is_empty(), roles.is_empty()) {
        (true, true) => "Administrators".to_owned(),
        (true, false) => format!("Anyone {holders}"),
        (false, true) => people,
        (false, false) => format!("{people}, or anyone {holders}"),
    }
}

/// A person's name, linked to their page. People choose their names, so the id is in the tooltip.
pub(super) fn person(visit: &Visit, approval: &pb::ApprovalInfo, id: &str) -> Markup {
    visit.anchor(&format!("people/{}", segment(id)), html! { bdi title=(id) { (name(&approval.names, id)) } })
}

/// Forms have reasons of several lines, and the audit trail has one.
pub(super) fn one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_not_rounded() {
        assert_eq!(lasting(90 * MINUTE_MS), "1 hour 30 minutes");
        assert_eq!(lasting(2 * DAY_MS + 1_000), "2 days 1 second");
        assert_eq!(lasting(5), "5 ms");
    }

    #[test]
    fn hidden_characters_of_a_name_are_shown() {
        assert_eq!(title("call", "db__\u{202e}pord"), r"Call db__\u202epord");
        let names = BTreeMap::from([("p1".to_owned(), "Ann\u{200b}".to_owned())]);
        assert_eq!(
            approvers(&["lead".into()], &["p1".into()], &names),
            r"Ann\u200b, or anyone with the role lead"
        );
    }
}
