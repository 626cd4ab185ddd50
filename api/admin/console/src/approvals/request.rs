//! One request: who asks for what, its arguments or role, and the requester's history.

use http::StatusCode;
use maud::html;
use only1mcp_design::{Card, Empty, copyable, format, icons};
use only1mcp_login::{ApprovalView, EarlierCall};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use tonic::Code;

use super::{decide, words};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::segment;
use crate::people::permission_list;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::widgets::{deferred, panel};

const OTHER_REQUESTS: u32 = 6;

pub(super) struct Request {
    pub(super) approval: pb::ApprovalInfo,
    details: pb::GetApprovalResponse,
}

impl Request {
    /// Returns the request in the path; `None` if it has ended, or the viewer may not know of it.
    pub(super) async fn load(ctx: &Context) -> Result<Option<Box<Self>>, ConsoleError> {
        let request = pb::GetApprovalRequest {
            tenant: ctx.tenant.clone(),
            id: ctx.params.get("id").to_owned(),
            ..Default::default()
        };
        let mut details = match ctx.admin.call_once(request).await {
            Err(status) if matches!(status.code(), Code::NotFound | Code::InvalidArgument) => {
                return Ok(None);
            }
            response => response?,
        };
        Ok(details.approval.take().map(|approval| Box::new(Self { approval, details })))
    }

    pub(super) fn view(&self, ctx: &Context) -> ApprovalView<'_> {
        let Self { approval, details } = self;
        let (kind, name) = match approval.rule.split_once(':') {
            _ if approval.kind == "budget" => ("budget", approval.rule.as_str()),
            _ if approval.kind != "call" => ("access_offer", approval.rule.as_str()),
            Some(("inspection", id)) => ("inspection_rule", id),
            _ => ("restriction", approval.rule.as_str()),
        };
        let rule = ctx.anchor(&format!("records/{kind}/{}", segment(name)), &approval.rule);
        let decider = approval.decided_by.strip_prefix(&format!("{}/", approval.tenant));
        let approvers =
            words::approvers(&approval.approver_roles, &approval.approver_principals, &approval.names);
        let earlier_calls = details.exposed_by.iter().map(|call| EarlierCall {
            tool: ctx.anchor(&format!("audit/calls/{}", segment(&call.call)), visible(&call.item)),
            label: call.label.clone(),
            count: call.count,
            called_at_ms: call.called_at_ms,
        });
        ApprovalView {
            kind: &approval.kind,
            status: &approval.status,
            is_own: words::is_own(ctx, approval),
            requester: words::person(ctx, approval, &approval.principal),
            principal: &approval.principal,
            email: &approval.principal_email,
            agent: approval.names.get(&approval.agent).unwrap_or(&approval.agent),
            reason: &approval.reason,
            rule: html! { (rule) span.subtext { (visible(&details.rule_description)) } },
            approvers,
            decider: decider
                .map_or_else(|| html! { (approval.decided_by) }, |id| words::person(ctx, approval, id)),
            comment: &approval.answer,
            for_ms: approval.for_ms,
            asked_at_ms: approval.asked_at_ms,
            ends_at_ms: approval.ends_at_ms,
            now_ms: ctx.now_ms,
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

    async fn history(&self, ctx: &Context) -> Result<Card, ConsoleError> {
        let pb::ApprovalInfo { id, principal, .. } = &self.approval;
        let request = pb::ListApprovalsRequest {
            tenant: ctx.tenant.clone(),
            principal: principal.clone(),
            newest_first: true,
            page_size: OTHER_REQUESTS,
            ..Default::default()
        };
        let mut others = ctx.admin.call_once(request).await?.approvals;
        others.retain(|other| other.id != *id);
        let mut card = Card::new("Requester's history").body(html! {
            h3 { "Other open requests" }
            @if others.is_empty() { p.muted { "None that you can see." } } @else {
                ul.entries {
                    @for other in &others {
                        li {
                            div {
                                a href=(ctx.url(&words::path(other))) { (words::title(&other.kind, &other.wanted)) }
                                span.subtext { (format::relative(other.asked_at_ms, ctx.now_ms)) }
                            }
                            (words::status(other))
                        }
                    }
                }
            }
        });
        if let Some(url) = ctx.link(&format!("approvals/history/{}", segment(principal)), &[]) {
            card = card.flush(deferred("recent decisions", &url));
        }
        Ok(card.action(ctx.link_button(&format!("audit/people/{}", segment(principal)), "small", "Activity")))
    }

    pub(super) async fn page(&self, ctx: &Context, rejection: &Rejection) -> Outcome {
        let approval = &self.approval;
        let history = self.history(ctx).await?;
        let view = self.view(ctx);
        let content = html! {
            div.with-aside {
                div.stack {
                    (view.summary())
                    (view.call())
                    @if !["call", "budget"].contains(&approval.kind.as_str()) { (self.permissions()) }
                    @if approval.may_decide { (decide::form(ctx, approval, &view, rejection)) }
                }
                div.stack {
                    (history)
                    p.muted { "Request " (copyable(&approval.id)) }
                }
            }
        };
        Page::new(&words::title(&approval.kind, &approval.wanted))
            .status(rejection.status)
            .parent("Approvals", ctx.url("approvals"))
            .badge(words::status(approval))
            .action(decide::withdraw_button(ctx, approval))
            .add(&rejection.callout)
            .add(view.next_step())
            .add(content)
            .reply()
    }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    match Request::load(ctx).await {
        Ok(Some(request)) => request.page(ctx, &Rejection::default()).await,
        Ok(None) => gone(ctx),
        // A requester can follow the request without meeting the tenant's conditions for administration.
        Err(error) => match separate_login(ctx).filter(|_| error.status() == StatusCode::FORBIDDEN) {
            Some(url) => Reply::redirect(url, ""),
            None => Err(error),
        },
    }
}

/// Returns where a person logs in for this request alone, for example with a second factor that this session lacks.
fn separate_login(ctx: &Context) -> Option<String> {
    let address = ctx.logins.options(&ctx.tenant).providers.into_iter().next()?.address;
    Some(format!("{address}/t/{}/approvals/{}?console=no", ctx.tenant, segment(ctx.params.get("id"))))
}

/// The API does not say which reason applies, so that unrelated people learn nothing.
pub(super) fn gone(ctx: &Context) -> Outcome {
    let text = "It was used, withdrawn or has expired. Or you are not one of its approvers: your role may need a second \
                factor, or apply only from certain networks or at certain hours.";
    let actions = html! {
        div.actions {
            a.button href=(ctx.url("approvals")) { "Go to approvals" }
            @if let Some(url) = separate_login(ctx) { a.button href=(url) { "Log in again" } }
            @if let Some(url) = ctx.link("audit", &[("item", ctx.params.get("id"))]) { a.button href=(url) { "Search the audit trail" } }
        }
    };
    Page::new("Request not found")
        .status(StatusCode::NOT_FOUND)
        .parent("Approvals", ctx.url("approvals"))
        .add(panel(Empty::new(icons::LuSearchX, "This request is not open to you", text).action(actions)))
        .reply()
}
