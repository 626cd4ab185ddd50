//! One request: who asks for what, its arguments or role, and the requester's history.

use http::StatusCode;
use maud::html;
use only1mcp_design::{Card, Empty, copyable, format, icons};
use only1mcp_login::{ApprovalView, EarlierCall};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use tonic::Code;

use super::{decide, words};
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::segment;
use crate::people::permission_list;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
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

    pub(super) fn view(&self, visit: &Visit) -> ApprovalView<'_> {
        let Self { approval, details } = self;
        let (kind, name) = match approval.rule.split_once(':') {
            _ if approval.kind != "call" => ("access_offer", approval.rule.as_str()),
            Some(("inspection", id)) => ("inspection_rule", id),
            _ => ("restriction", approval.rule.as_str()),
        };
        let rule = visit.anchor(&format!("records/{kind}/{}", segment(name)), &approval.rule);
        let decider = approval.decided_by.strip_prefix(&format!("{}/", approval.tenant));
        let approvers =
            words::approvers(&approval.approver_roles, &approval.approver_principals, &approval.names);
        let earlier_calls = details.exposed_by.iter().map(|call| EarlierCall {
            tool: visit.anchor(&format!("audit/calls/{}", segment(&call.call)), visible(&call.item)),
            label: call.label.clone(),
            count: call.count,
            called_at_ms: call.called_at_ms,
        });
        ApprovalView {
            kind: &approval.kind,
            status: &approval.status,
            is_own: words::is_own(visit, approval),
            requester: words::person(visit, approval, &approval.principal),
            principal: &approval.principal,
            email: &approval.principal_email,
            agent: &approval.agent,
            reason: &approval.reason,
            rule: html! { (rule) span.subtext { (visible(&details.rule_description)) } },
            approvers,
            decider: decider
                .map_or_else(|| html! { (approval.decided_by) }, |id| words::person(visit, approval, id)),
            comment: &approval.answer,
            for_ms: approval.for_ms,
            asked_at_ms: approval.asked_at_ms,
            ends_at_ms: approval.ends_at_ms,
            now_ms: visit.now_ms,
            earlier_calls: earlier_calls.collect(),
            arguments: &details.arguments,
            arguments_status: &details.arguments_status,
        }
    }

    /// What the requested role or tool allows.
    fn permissions(&self) -> Card {
        let Self { approval, details } = self;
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
        let view = self.view(visit);
        let content = html! {
            div.with-aside {
                div.stack {
                    (view.summary())
                    (view.call())
                    @if approval.kind != "call" { (self.permissions()) }
                    @if approval.may_decide { (decide::form(visit, approval, &view, rejection)) }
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
            .add(view.next_step())
            .add(content)
            .reply()
    }
}

pub(super) async fn show(visit: &Visit) -> Outcome {
    match Request::load(visit).await {
        Ok(Some(request)) => request.page(visit, &Rejection::default()).await,
        Ok(None) => gone(visit),
        // A requester can follow the request without meeting the tenant's conditions for administration.
        Err(error) => match separate_login(visit).filter(|_| error.status() == StatusCode::FORBIDDEN) {
            Some(url) => Reply::redirect(url, ""),
            None => Err(error),
        },
    }
}

/// Returns where a person logs in for this request alone, for example with a second factor that this session lacks.
fn separate_login(visit: &Visit) -> Option<String> {
    let address = visit.logins.options(&visit.tenant).providers.into_iter().next()?.address;
    Some(format!("{address}/t/{}/approvals/{}?console=no", visit.tenant, segment(visit.params.get("id"))))
}

/// The API does not say which reason applies, so that unrelated people learn nothing.
pub(super) fn gone(visit: &Visit) -> Outcome {
    let text = "It was used, withdrawn or has expired. Or you are not one of its approvers: your role may need a second \
                factor, or apply only from certain networks or at certain hours.";
    let actions = html! {
        div.actions {
            a.button href=(visit.url("approvals")) { "Go to approvals" }
            @if let Some(url) = separate_login(visit) { a.button href=(url) { "Log in again" } }
            @if let Some(url) = visit.link("audit", &[("item", visit.params.get("id"))]) { a.button href=(url) { "Search the audit log" } }
        }
    };
    Page::new("Request not found")
        .status(StatusCode::NOT_FOUND)
        .parent("Approvals", visit.url("approvals"))
        .add(panel(Empty::new(icons::LuSearchX, "This request is not open to you", text).action(actions)))
        .reply()
}
