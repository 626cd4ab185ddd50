//! The content of an approval's page. The console shows it in its frame, and `render.rs` where there is no console.

use maud::{Markup, html};
use only1mcp_design::{Card, Table, Tone, badge, callout, code_block, facts, format};
use only1mcp_domain::model::Approval;
use only1mcp_text::{Layout, visible, visible_json};

use super::words::lasting;

/// What a viewer may see of an approval. Kind and statuses are named as in the API. Empty facts are left out.
#[derive(Default)]
pub struct ApprovalView<'a> {
    pub kind: &'a str,
    pub status: &'a str,
    /// Whether the viewer is the requester.
    pub is_own: bool,
    pub requester: Markup,
    pub principal: &'a str,
    pub email: &'a str,
    pub agent: &'a str,
    pub reason: &'a str,
    pub rule: Markup,
    pub approvers: String,
    pub decider: Markup,
    pub comment: &'a str,
    pub for_ms: u64,
    pub asked_at_ms: u64,
    pub ends_at_ms: u64,
    pub now_ms: u64,
    pub earlier_calls: Vec<EarlierCall>,
    pub arguments: &'a str,
    pub arguments_status: &'a str,
}

/// A call that led to a flow rule's request.
pub struct EarlierCall {
    pub tool: Markup,
    pub label: String,
    pub count: u64,
    pub called_at_ms: u64,
}

impl ApprovalView<'_> {
    /// Whether it has arguments that the viewer cannot see here.
    pub fn is_unreadable(&self) -> bool {
        !["open", "none"].contains(&self.arguments_status)
    }

    pub fn summary(&self) -> Card {
        let is_waiting = self.status == "waiting";
        Card::new("").body(facts([
            ("Requester", html! {
                (self.requester)
                // People choose their names, but not their ids.
                span.subtext { @if !self.email.is_empty() { (visible(self.email)) " · " } (self.principal) }
            }),
            ("Agent", html! { (visible(self.agent)) }),
            ("Reason", html! { (visible(self.reason)) }),
            ("Duration", html! { @if self.for_ms > 0 && is_waiting { (lasting(self.for_ms)) ", from the approval" } }),
            ("Rule", self.rule.clone()),
            ("Approvers", html! { @if is_waiting { (self.approvers) } }),
            ("Requested", format::relative(self.asked_at_ms, self.now_ms)),
            ("Decided by", self.decider.clone()),
            ("Comment", html! { (visible(self.comment)) }),
            ("Expires", format::relative(self.ends_at_ms, self.now_ms)),
        ]))
    }

    /// What led to a call, and its arguments. Empty for other requests.
    pub fn call(&self) -> Markup {
        html! {
            @if !self.earlier_calls.is_empty() { (self.exposure()) }
            @if self.kind == "call" { (Card::new("Arguments").body(self.arguments())) }
        }
    }

    fn exposure(&self) -> Card {
        let mut table =
            Table::new("Earlier calls").column("Tool").column("Content").number("Calls").column("Last call");
        for call in &self.earlier_calls {
            table.push([
                call.tool.clone(),
                match call.label.as_str() {
                    "untrusted" => badge(Tone::Warning, "Untrusted"),
                    _ => badge(Tone::Info, "Private"),
                },
                html! { (format::count(call.count)) },
                format::relative(call.called_at_ms, self.now_ms),
            ]);
        }
        let note = "Untrusted content may have told the agent to make this call. Check where it sends data.";
        Card::new("What the agent read before").note(note).flush(table)
    }

    fn arguments(&self) -> Markup {
        let (arguments, status) = (self.arguments, self.arguments_status);
        let missing = match (status, status.strip_prefix("sealed:")) {
            ("open", _) if !arguments.is_empty() => return shown_arguments(arguments),
            ("open", _) => "The call has no arguments.".to_owned(),
            ("none", _) if self.status == "waiting" => "The call has no arguments.".to_owned(),
            ("none", _) => "The arguments were deleted after the decision.".to_owned(),
            ("withheld", _) => "Only the requester and the approvers can see the arguments.".to_owned(),
            ("erased", _) => "The arguments were erased with the requester's personal data.".to_owned(),
            (_, Some(region)) => {
                format!("The arguments stay in the region {region}. Open the console there.")
            }
            _ => "This node cannot decrypt the arguments yet. Reload the page to try again.".to_owned(),
        };
        html! { p.muted { (missing) } }
    }

    /// Tells the requester what to do next.
    pub fn next_step(&self) -> Markup {
        let (tone, text) = match (self.status, self.kind) {
            _ if !self.is_own => return Markup::default(),
            ("waiting", _) => (
                Tone::Info,
                "Your request is waiting for an approver. You can send them the link to this page.",
            ),
            ("approved", _) => {
                (Tone::Success, "Make the call again, with exactly the same arguments. It can run once.")
            }
            ("refused", "call") => {
                (Tone::Warning, "The same call stays rejected until this request expires.")
            }
            ("refused", _) => {
                (Tone::Warning, "Your request was rejected. You can ask again with another reason.")
            }
            (_, "budget") => (Tone::Success, "The budget is increased until this expires. Repeat your call."),
            _ => (Tone::Success, "You have this access until it expires."),
        };
        callout(tone, text)
    }
}

/// Shows JSON as it was sent, and warns of characters that could mislead an approver.
fn shown_arguments(json: &str) -> Markup {
    let [shown, escaped] = [false, true].map(|ascii| visible_json(json, Layout { indented: true, ascii }));
    let has_hidden = shown.matches("\\u").count() > json.matches("\\u").count();
    html! {
        @if let Some(warning) = Approval::excerpt_warning(json) { (callout(Tone::Warning, warning)) }
        @if has_hidden {
            (callout(Tone::Warning, "The arguments contain invisible characters. Each is shown as its Unicode escape."))
        }
        (code_block("Arguments", &shown))
        @if shown != escaped {
            details {
                summary { "Some letters are not ASCII and may imitate others. Show their codes" }
                (code_block("Arguments in ASCII", &escaped))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_excerpt_has_a_warning() {
        let warns = |json| shown_arguments(json).into_string().contains("parts that you cannot see");
        assert_eq!([r#"{"only1mcp_excerpt":"note"}"#, "{}"].map(warns), [true, false]);
    }

    #[test]
    fn misleading_characters_are_pointed_out() {
        let shown = |json| shown_arguments(json).into_string();
        let plain = shown("{\n\"path\": \"a\\\\b <i>\"}");
        assert!(
            !plain.contains("invisible") && !plain.contains("ASCII") && plain.contains("&lt;i&gt;"),
            "{plain}"
        );
        let hidden = shown("{\"to\":\"a\u{200b}b\"}");
        assert!(
            hidden.contains("invisible") && hidden.contains(r"a\u200bb") && !hidden.contains('\u{200b}'),
            "{hidden}"
        );
        assert!(shown("{\"to\":\"\u{430}cme\"}").contains(r"\u0430cme"));
    }
}
