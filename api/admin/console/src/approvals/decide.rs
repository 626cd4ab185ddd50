//! Approving, rejecting and withdrawing a request. The rules are those of the approval page that notifications link to:
//! every decision has a comment, and nobody approves arguments that they cannot see.

use maud::{Markup, html};
use only1mcp_design::{Card, Field, icon, icons};
use only1mcp_proto::admin as pb;
use pb::decide_approval_request::Verdict;

use super::inbox::View;
use super::request::{self, Request};
use super::words;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::time::HOUR_MS;
use crate::visit::Visit;
use crate::widgets::ctl_command;

/// The hours that are offered for a standing approval, or in place of a longer time that was requested.
const HOURS: [u64; 4] = [1, 2, 8, 24];

/// Returns the values of `standing_ms` with their texts. The narrowest approval of a call comes first.
fn durations(approval: &pb::ApprovalInfo) -> Vec<(String, String)> {
    let is_call = approval.kind == "call";
    let first = match is_call {
        true => "This call, once".to_owned(),
        false => format!("{}, as requested", words::lasting(approval.for_ms)),
    };
    let lead = if is_call { "Any call of this tool, for " } else { "" };
    let others = HOURS.into_iter().map(|hours| hours * HOUR_MS).filter(|ms| is_call || *ms < approval.for_ms);
    let others = others.map(|ms| (ms.to_string(), format!("{lead}{}", words::lasting(ms))));
    [("0".to_owned(), first)].into_iter().chain(others).collect()
}

pub(super) fn form(visit: &Visit, request: &Request, rejection: &Rejection) -> Card {
    let approval = &request.approval;
    let comment = Field::text_area("comment", "Comment", 2)
        .value(visit.form.get("comment"))
        .hint("The requester sees it, and the audit log keeps it.")
        .error(rejection.error("comment"))
        .required();
    let duration = Field::select("duration", "If you approve", durations(approval))
        .value(visit.form.get("duration"))
        .error(rejection.error("duration"));
    let fields = html! {
        @if request.is_unreadable() { p.muted { "You cannot see the arguments here, so you can only reject this call." } }
        @else { (duration) }
        (comment)
        div.actions.decision {
            button.button.danger name="decision" value="reject" { (icon(icons::LuX)) "Reject" }
            @if !request.is_unreadable() { button.button.primary name="decision" value="approve" { (icon(icons::LuCheck)) "Approve" } }
        }
    };
    let command =
        ctl_command(&["approval", "approve", &approval.id, "--tenant", &visit.tenant, "--reason", "COMMENT"]);
    Card::new("Your decision").body(html! { (visit.post_form(&words::path(approval), fields)) (command) })
}

/// Returns the verdict and `standing_ms` of the submitted form.
fn read_form(visit: &Visit, request: Option<&Request>) -> Result<(Verdict, u64), Rejection> {
    let is_blind = request.is_some_and(|request| request.approval.may_decide && request.is_unreadable());
    match (visit.form.get("decision"), visit.form.get("duration").parse()) {
        _ if visit.form.get("comment").is_empty() => {
            Err(Rejection::at("comment", "Say why you approve or reject this."))
        }
        ("reject", _) => Ok((Verdict::Refuse, 0)),
        ("approve", _) if is_blind => {
            Err(Rejection::at("comment", "You cannot approve arguments that you cannot see."))
        }
        ("approve", Ok(standing_ms)) => Ok((Verdict::Approve, standing_ms)),
        ("approve", Err(_)) => Err(Rejection::at("duration", "Choose one of the durations.")),
        _ => Err(Rejection::at("comment", "Select Approve or Reject.")),
    }
}

pub(super) async fn decide(visit: &Visit) -> Outcome {
    // A request that is gone is still sent on: this form may have decided it, and its response may have been lost.
    let before = Request::load(visit).await?;
    let rejection = match read_form(visit, before.as_deref()) {
        Err(rejection) => rejection,
        Ok((verdict, standing_ms)) => {
            let decision = pb::DecideApprovalRequest {
                options: Some(visit.write_options()),
                tenant: visit.tenant.clone(),
                id: visit.params.get("id").to_owned(),
                verdict: verdict.into(),
                reason: words::one_line(visit.form.get("comment")),
                standing_ms,
                on_behalf_of: String::new(),
            };
            let send = || async { visit.admin.approvals().decide_approval(decision.clone()).await };
            match Box::pin(visit.admin.repeat(send)).await {
                Ok(_) => {
                    return Reply::redirect(View::ToDecide.url(visit), notice(verdict, before.as_deref()));
                }
                Err(status) => Rejection::of(status, &[("reason", "comment"), ("standing_ms", "duration")])?,
            }
        }
    };
    match before {
        Some(request) => Box::pin(request.page(visit, &rejection)).await,
        None => request::gone(visit),
    }
}

fn notice(verdict: Verdict, request: Option<&Request>) -> String {
    let verb = if verdict == Verdict::Approve { "approved" } else { "rejected" };
    let Some(Request { approval, .. }) = request else { return format!("You {verb} the request.") };
    let requester = words::name(&approval.names, &approval.principal);
    format!("You {verb} the request of {requester}: {}.", words::title(&approval.kind, &approval.wanted))
}

pub(super) fn withdraw_button(visit: &Visit, approval: &pb::ApprovalInfo) -> Markup {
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
    let command = ctl_command(&["approval", "withdraw", &approval.id, "--tenant", &visit.tenant]);
    visit.confirm(
        &format!("{}/withdraw", words::path(approval)),
        "danger",
        label,
        question,
        html! { p { (effect) } (command) },
    )
}

pub(super) async fn withdraw(visit: &Visit) -> Outcome {
    let request = pb::EndApprovalRequest {
        options: Some(visit.write_options()),
        tenant: visit.tenant.clone(),
        id: visit.params.get("id").to_owned(),
    };
    let send = || async { visit.admin.approvals().end_approval(request.clone()).await };
    match visit.admin.repeat(send).await {
        Err(status) if status.code() == tonic::Code::NotFound => request::gone(visit),
        Err(status) => Err(status.into()),
        Ok(_) => {
            Reply::redirect(visit.url("approvals"), "The request is withdrawn, with any access that it gave.")
        }
    }
}
