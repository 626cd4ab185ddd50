//! Approving, rejecting and withdrawing a request.

use maud::{Markup, html};
use only1mcp_design::Card;
use only1mcp_login::{ApprovalDecision, ApprovalView};
use only1mcp_proto::admin as pb;
use pb::decide_approval_request::Verdict;

use super::inbox::View;
use super::request::{self, Request};
use super::words;
use crate::context::Context;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

pub(super) fn form(
    ctx: &Context,
    approval: &pb::ApprovalInfo,
    view: &ApprovalView<'_>,
    rejection: &Rejection,
) -> Card {
    let fields =
        view.decision_fields(|field, name| field.value(ctx.form.get(name)).error(rejection.error(name)));
    let command =
        ctl_command(&["approval", "approve", &approval.id, "--tenant", &ctx.tenant, "--reason", "COMMENT"]);
    Card::new("Your decision").body(html! { (ctx.post_form(&words::path(approval), fields)) (command) })
}

pub(super) async fn decide(ctx: &Context) -> Outcome {
    // A request that is gone is still sent on: this form may have decided it, and its response may have been lost.
    let before = Request::load(ctx).await?;
    let is_blind = before
        .as_ref()
        .is_some_and(|request| request.approval.may_decide && request.view(ctx).is_unreadable());
    let rejection = match ApprovalDecision::read(|name| ctx.form.get(name), is_blind) {
        Err((field, problem)) => Rejection::at(field, problem),
        Ok(ApprovalDecision { approves, comment, standing_ms }) => {
            let verdict = if approves { Verdict::Approve } else { Verdict::Refuse };
            let decision = pb::DecideApprovalRequest {
                options: Some(ctx.write_options()),
                tenant: ctx.tenant.clone(),
                id: ctx.params.get("id").to_owned(),
                verdict: verdict.into(),
                reason: comment,
                standing_ms,
                on_behalf_of: String::new(),
            };
            match ctx.admin.call(decision).await {
                Ok(_) => {
                    return Reply::redirect(View::ToDecide.url(ctx), notice(verdict, before.as_deref()));
                }
                Err(status) => Rejection::of(status, &[("reason", "comment"), ("standing_ms", "duration")])?,
            }
        }
    };
    match before {
        Some(request) => Box::pin(request.page(ctx, &rejection)).await,
        None => request::gone(ctx),
    }
}

fn notice(verdict: Verdict, request: Option<&Request>) -> String {
    let verb = if verdict == Verdict::Approve { "approved" } else { "rejected" };
    let Some(Request { approval, .. }) = request else { return format!("You {verb} the request.") };
    let requester = words::name(&approval.names, &approval.principal);
    format!("You {verb} the request of {requester}: {}.", words::title(&approval.kind, &approval.wanted))
}

pub(super) fn withdraw_button(ctx: &Context, approval: &pb::ApprovalInfo) -> Markup {
    let (label, question, effect) = match approval.status.as_str() {
        // An approver rejects a waiting request instead, so that the requester learns why.
        _ if !approval.may_end || approval.may_decide => return Markup::default(),
        "waiting" => ("Withdraw request", "Withdraw this request?", "Approvers will no longer see it."),
        "approved" => ("Withdraw approval", "Withdraw this approval?", "The call will need a new approval."),
        "refused" => (
            "Withdraw rejection",
            "Withdraw this rejection?",
            "The request is removed, and can be made again.",
        ),
        _ => ("End access", "End this access now?", "The grant is revoked on all nodes."),
    };
    let command = ctl_command(&["approval", "withdraw", &approval.id, "--tenant", &ctx.tenant]);
    ctx.confirm(
        &format!("{}/withdraw", words::path(approval)),
        "danger",
        label,
        question,
        html! { p { (effect) } (command) },
    )
}

pub(super) async fn withdraw(ctx: &Context) -> Outcome {
    let request = pb::EndApprovalRequest {
        options: Some(ctx.write_options()),
        tenant: ctx.tenant.clone(),
        id: ctx.params.get("id").to_owned(),
    };
    match ctx.admin.call(request.clone()).await {
        Err(status) if status.code() == tonic::Code::NotFound => request::gone(ctx),
        Err(status) => Err(status.into()),
        Ok(_) => {
            Reply::redirect(ctx.url("approvals"), "The request is withdrawn, with any access that it gave.")
        }
    }
}
