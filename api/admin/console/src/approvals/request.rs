//! One request: who asks for what, its arguments or role, and the requester's history.

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Tone, callout, code_block, copyable, facts, format, icons};
use only1mcp_domain::model::Approval;
use only1mcp_proto::admin as pb;
use only1mcp_text::{Layout, visible, visible_json};
use tonic::Code;

use super::{decide, exposure, words};
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::segment;
use crate::people::permission_list;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::visit::Visit;
use crate::widgets::{deferred, panel};

const OTHER_REQUESTS: u32 = 6;

pub(super) struct Request {
    pub(super) approval: pb::ApprovalInfo,
    details: pb::GetApprovalResponse,
}

impl Request {
    /// Returns the request in the path; `None` if it has ended, or the viewer may not know of it.
    pub(super) async fn load(visit: &Visit) -> Result<Option<Box<Self>>, ConsoleError> {
        let request = pb::GetApprovalRequest {
            tenant: visit.tenant.clone(),
            id: visit.params.get("id").to_owned(),
            ..Default::default()
        };
        let mut details = match visit.admin.approvals().get_approval(request).await {
            Err(status) if matches!(status.code(), Code::NotFound | Code::InvalidArgument) => {
                return Ok(None);
            }
            response => response?.into_inner(),
        };
        Ok(details.approval.take().map(|approval| Box::new(Self { approval, details })))
    }

    /// Whether it has arguments that the viewer cannot see here.
    pub(super) fn is_unreadable(&self) -> bool {
        !["open", "none"].contains(&self.details.arguments_status.as_str())
    }

    fn summary(&self, visit: &Visit) -> Card {
        let Self { approval, details } = self;
        let is_waiting = approval.status == "waiting";
        let (kind, name) = match approval.rule.split_once(':') {
            _ if approval.kind != "call" => ("access_offer", approval.rule.as_str()),
            Some(("inspection", id)) => ("inspection_rule", id),
            _ => ("restriction", approval.rule.as_str()),
        };
        let rule = visit.anchor(&format!("records/{kind}/{}", segment(name)), &approval.rule);
        let decider = approval.decided_by.strip_prefix(&format!("{}/", approval.tenant));
        let approvers =
            words::approvers(&approval.approver_roles, &approval.approver_principals, &approval.names);
        Card::new("").body(facts([
            ("Requester", html! {
                (words::person(visit, approval, &approval.principal))
                // People choose their names, but not their ids.
                span.subtext {
                    @if !approval.principal_email.is_empty() { (visible(&approval.principal_email)) " · " }
                    (approval.principal)
                }
            }),
            ("Agent", html! { (visible(&approval.agent)) }),
            ("Reason", html! { (visible(&approval.reason)) }),
            ("Duration", html! { @if approval.for_ms > 0 && is_waiting { (words::lasting(approval.for_ms)) ", from the approval" } }),
            ("Rule", html! { (rule) span.subtext { (visible(&details.rule_description)) } }),
            ("Approvers", html! { @if is_waiting { (approvers) } }),
            ("Requested", format::relative(approval.asked_at_ms, visit.now_ms)),
            ("Decided by", decider.map_or_else(|| html! { (approval.decided_by) }, |id| words::person(visit, approval, id))),
            ("Comment", html! { (visible(&approval.answer)) }),
            ("Expires", format::relative(approval.ends_at_ms, visit.now_ms)),
        ]))
    }

    /// The arguments of a call, or what the role or tool allows.
    fn subject(&self) -> Card {
        let Self { approval, details } = self;
        if approval.kind == "call" {
            return Card::new("Arguments").body(self.arguments());
        }
        let Some(role) = &details.role else {
            let permissions = [format!("ToolExecute({})", approval.wanted)];
            return Card::new("What this allows").body(match approval.kind.as_str() {
                "tool" => permission_list(&permissions),
                _ => html! { p.muted { "The role no longer exists." } },
            });
        };
        Card::new("What the role allows")
            .note(&visible(&role.description))
            .body(permission_list(&role.permissions))
    }

    fn arguments(&self) -> Markup {
        let pb::GetApprovalResponse { arguments, arguments_status: status, .. } = &self.details;
        let missing = match (status.as_str(), status.strip_prefix("sealed:")) {
            ("open", _) if !arguments.is_empty() => return shown_arguments(arguments),
            ("open", _) => "The call has no arguments.".to_owned(),
            ("none", _) if self.approval.status == "waiting" => "The call has no arguments.".to_owned(),
            ("none", _) => "The arguments were deleted after the decision.".to_owned(),
            ("withheld", _) => "Only the requester and the approvers can see the arguments.".to_owned(),
            ("erased", _) => "The arguments were erased with the requester's personal data.".to_owned(),
            (_, Some(region)) => {
                format!("The arguments stay in the region {region}. Open the console there.")
            }
            _ => "This node does not have the key of the arguments. Reload the page to try again.".to_owned(),
        };
        html! { p.muted { (missing) } }
    }

    /// Tells the requester what to do next.
    fn next_step(&self, visit: &Visit) -> Markup {
        let approval = &self.approval;
        let (tone, text) = match (approval.status.as_str(), approval.kind.as_str()) {
            _ if !words::is_own(visit, approval) => return Markup::default(),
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
            _ => (Tone::Success, "You have this access until it expires."),
        };
        callout(tone, text)
    }

    async fn history(&self, visit: &Visit) -> Result<Card, ConsoleError> {
        let pb::ApprovalInfo { id, principal, .. } = &self.approval;
        let request = pb::ListApprovalsRequest {
            tenant: visit.tenant.clone(),
            principal: principal.clone(),
            newest_first: true,
            page_size: OTHER_REQUESTS,
            ..Default::default()
        };
        let mut others = visit.admin.approvals().list_approvals(request).await?.into_inner().approvals;
        others.retain(|other| other.id != *id);
        let mut card = Card::new("Requester's history").body(html! {
            h3 { "Other open requests" }
            @if others.is_empty() { p.muted { "None that you can see." } } @else {
                ul.entries {
                    @for other in &others {
                        li {
                            div {
                                a href=(visit.url(&words::path(other))) { (words::title(&other.kind, &other.wanted)) }
                                span.subtext { (format::relative(other.asked_at_ms, visit.now_ms)) }
                            }
                            (words::status(other))
                        }
                    }
                }
            }
        });
        if let Some(url) = visit.link(&format!("approvals/history/{}", segment(principal)), &[]) {
            card = card.flush(deferred("recent decisions", &url));
        }
        Ok(card.action(visit.link_button(
            &format!("audit/people/{}", segment(principal)),
            "small",
            "Activity",
        )))
    }

    pub(super) async fn page(&self, visit: &Visit, rejection: &Rejection) -> Outcome {
        let approval = &self.approval;
        let history = self.history(visit).await?;
        let content = html! {
            div.with-aside {
                div.stack {
                    (self.summary(visit))
                    (exposure::card(visit, &self.details.exposed_by))
                    (self.subject())
                    @if approval.may_decide { (decide::form(visit, self, rejection)) }
                }
                div.stack {
                    (history)
                    p.muted { "Request " (copyable(&approval.id)) }
                }
            }
        };
        Page::new(&words::title(&approval.kind, &approval.wanted))
            .status(rejection.status)
            .parent("Approvals", visit.url("approvals"))
            .badge(words::status(approval))
            .action(decide::withdraw_button(visit, approval))
            .add(&rejection.callout)
            .add(self.next_step(visit))
            .add(content)
            .reply()
    }
}

pub(super) async fn show(visit: &Visit) -> Outcome {
    match Request::load(visit).await? {
        Some(request) => request.page(visit, &Rejection::default()).await,
        None => gone(visit),
    }
}

/// The API does not say which reason applies, so that unrelated people learn nothing.
pub(super) fn gone(visit: &Visit) -> Outcome {
    let text = "It was used, withdrawn or has expired. Or you are not one of its approvers: your role may need a second \
                factor, or apply only from certain networks or at certain hours.";
    let actions = html! {
        div.actions {
            a.button href=(visit.url("approvals")) { "Go to approvals" }
            @if let Some(url) = visit.link("audit", &[("item", visit.params.get("id"))]) { a.button href=(url) { "Search the audit log" } }
        }
    };
    Page::new("Request not found")
        .status(StatusCode::NOT_FOUND)
        .parent("Approvals", visit.url("approvals"))
        .add(panel(Empty::new(icons::LuSearchX, "This request is not open to you", text).action(actions)))
        .reply()
}

/// Shows JSON as it was sent, and warns of characters that could mislead an approver.
fn shown_arguments(json: &str) -> Markup {
    let [shown, escaped] = [false, true].map(|ascii| visible_json(json, Layout { indented: true, ascii }));
    let has_hidden = json.chars().any(|letter| {
        !letter.is_ascii_whitespace() && visible(letter.encode_utf8(&mut [0; 4])).starts_with("\\u")
    });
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
