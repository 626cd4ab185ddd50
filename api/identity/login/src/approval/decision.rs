//! The form in which an approver decides. Every decision has a comment, and nobody approves arguments that they cannot see.

use maud::{Markup, html};
use only1mcp_design::{Field, icon, icons};

use super::view::ApprovalView;
use super::words::{lasting, one_line};

/// The hours that are offered for a standing approval, or in place of a longer time that was requested.
const HOURS: [u64; 4] = [1, 2, 8, 24];

/// A submitted form.
pub struct ApprovalDecision {
    pub approves: bool,
    pub comment: String,
    pub standing_ms: u64,
}

impl ApprovalDecision {
    /// `field` returns a field's value by its name. Errors: the name of a field, and what is wrong with it.
    pub fn read<'f>(
        field: impl Fn(&str) -> &'f str,
        is_unreadable: bool,
    ) -> Result<Self, (&'static str, &'static str)> {
        let comment = one_line(field("comment"));
        match (field("decision"), field("duration").parse()) {
            _ if comment.is_empty() => Err(("comment", "Say why you approve or reject this.")),
            ("reject", _) => Ok(Self { approves: false, comment, standing_ms: 0 }),
            ("approve", _) if is_unreadable => {
                Err(("comment", "You cannot approve arguments that you cannot see."))
            }
            ("approve", Ok(standing_ms)) => Ok(Self { approves: true, comment, standing_ms }),
            ("approve", Err(_)) => Err(("duration", "Choose one of the durations.")),
            _ => Err(("comment", "Select Approve or Reject.")),
        }
    }
}

impl ApprovalView<'_> {
    /// Returns the values of `standing_ms` with their texts. The narrowest approval of a call comes first.
    fn durations(&self) -> Vec<(String, String)> {
        let is_call = self.kind == "call";
        let first = if is_call {
            "This call, once".to_owned()
        } else if self.kind == "budget" {
            "Until the budget's period ends".to_owned()
        } else {
            format!("{}, as requested", lasting(self.for_ms))
        };
        let lead = if is_call { "Any call of this tool, for " } else { "" };
        let others =
            HOURS.into_iter().map(|hours| hours * 3_600_000).filter(|ms| is_call || *ms < self.for_ms);
        let others = others.map(|ms| (ms.to_string(), format!("{lead}{}", lasting(ms))));
        [("0".to_owned(), first)].into_iter().chain(others).collect()
    }

    /// The fields and buttons. `fill` adds the value and the error to the field of a name.
    pub fn decision_fields(&self, fill: impl Fn(Field, &str) -> Field) -> Markup {
        let comment = Field::text_area("comment", "Comment", 2)
            .hint("The requester sees it, and the audit trail keeps it.")
            .required();
        html! {
            @if self.is_unreadable() { p.muted { "You cannot see the arguments here, so you can only reject this call." } }
            @else { (fill(Field::select("duration", "If you approve", self.durations()), "duration")) }
            (fill(comment, "comment"))
            div.actions.decision {
                button.button.danger name="decision" value="reject" { (icon(icons::LuX)) "Reject" }
                @if !self.is_unreadable() { button.button.primary name="decision" value="approve" { (icon(icons::LuCheck)) "Approve" } }
            }
        }
    }
}
