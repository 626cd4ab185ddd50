//! Requests, durations and approvers in words.

use std::collections::BTreeMap;

use maud::{Markup, html};
use only1mcp_login::approval_words;
pub(super) use only1mcp_login::approval_words::{lasting, one_line, title};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use crate::context::Context;
use crate::params::segment;

pub(super) fn status(approval: &pb::ApprovalInfo) -> Markup {
    approval_words::status(&approval.status, &approval.kind)
}

pub(super) fn path(approval: &pb::ApprovalInfo) -> String {
    format!("approvals/{}", segment(&approval.id))
}

pub(super) fn is_own(ctx: &Context, approval: &pb::ApprovalInfo) -> bool {
    ctx.caller.tenant == approval.tenant && ctx.caller.principal == approval.principal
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
pub(super) fn person(ctx: &Context, approval: &pb::ApprovalInfo, id: &str) -> Markup {
    ctx.anchor(&format!("people/{}", segment(id)), html! { bdi title=(id) { (name(&approval.names, id)) } })
}

#[cfg(test)]
mod tests {
    use super::*;
    use only1mcp_domain::time::{DAY_MS, MINUTE_MS};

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
