//! A person opens the link of an approval. It leads to the console if this port serves that. Otherwise the person logs in
//! and decides here, without access to the admin services. Before the login the page is the same for every id.

use std::sync::Arc;

use axum::extract::{Path, State};
use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::Tone;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::limits;
use only1mcp_domain::model::ApprovalStep;

use super::case::{ApprovalCase, Candidate};
use super::decision::ApprovalDecision;
use super::relay;
use crate::answer::{Answer, see_other};
use crate::auth_request::AuthRequest;
use crate::authorize::with_providers;
use crate::browser::BrowserFlow;
use crate::continue_login::PendingLogin;
use crate::http_request::HttpRequest;
use crate::page::Page;
use crate::port::ProposalError;
use crate::site::Site;

/// The cookie that names the browser's login, so that the next link needs none.
pub(super) const LOGIN: &str = "only1mcp-approver";

type ApprovalPath = Path<(String, String)>;

fn check_id(site: &Site, id: &str) -> Result<(), Answer> {
    let is_valid = id.len() <= limits::SLUG_BYTES_MAX && id.bytes().all(|byte| byte.is_ascii_alphanumeric());
    if is_valid { Ok(()) } else { Err(unknown(site)) }
}

/// Adds the tenant's logins to the page, and then `other`. They lead to `next`, which is relative to `approvals/`.
pub(super) fn log_in_first(site: &Site, page: Page<'_>, next: &str, other: Markup) -> Result<Answer, Answer> {
    let asked = AuthRequest {
        client: "Approvals".to_owned(),
        approval: Some(next.to_owned()),
        ..AuthRequest::new(site)?
    };
    Ok(asked.keep(site, with_providers(page, site, &asked).markup(other).done()))
}

fn log_in_to_see(site: &Site, id: &str, console_url: Option<&str>, alert: &str) -> Result<Answer, Answer> {
    let page = site
        .page("Log in to see an approval")
        .text("You can review the request before you decide.")
        .alert(alert);
    let console = html! { @if let Some(url) = console_url { a.button href=(url) { "Open in the console" } } };
    log_in_first(site, page, id, console)
}

/// Unrelated people do not learn that the approval exists.
fn unknown(site: &Site) -> Answer {
    let page = site.page("Approval not found").outcome(Tone::Neutral).status(StatusCode::NOT_FOUND);
    page.text("It was already used or has expired, or you are not one of its approvers.").done()
}

impl BrowserFlow {
    /// Returns this browser's completed login for approvals with the id `request_id`.
    pub(super) async fn approver_login<'g>(
        &'g self,
        site: &Site,
        request: &'g HttpRequest,
        request_id: &str,
    ) -> Result<Option<PendingLogin<'g>>, Answer> {
        let asked =
            site.kept(request, request_id).filter(|asked| asked.login.is_some() && asked.approval.is_some());
        let Some(asked) = asked else { return Ok(None) };
        // Login, roles and approval may have changed on another node. INVARIANT: P4
        if !self.port.catch_up().await {
            return Err(site.unavailable());
        }
        Ok(self.pending(site.tenant.id.as_str(), asked, request).ok().filter(|pending| !pending.login.waits))
    }
}

pub(crate) async fn open(
    State(flow): State<Arc<BrowserFlow>>,
    Path((tenant, id)): ApprovalPath,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = flow.store.active_site(&tenant, &request)?;
    check_id(&site, &id)?;
    let console_url = flow.console_url(&site, &request.host, &format!("approvals/{id}"));
    let console_url = console_url.as_deref().filter(|_| request.get("console") != "no");
    if let Some(url) = console_url.filter(|_| flow.has_public_console()) {
        return Ok(see_other(url));
    }
    let Some(pending) =
        flow.approver_login(&site, &request, request.cookie(LOGIN).unwrap_or_default()).await?
    else {
        return log_in_to_see(&site, &id, console_url, "");
    };
    let case = ApprovalCase::find(&flow.store, &pending.key, &id).ok_or_else(|| unknown(&site))?;
    Ok(match pending.check(&case) {
        Ok(()) => pending.approval_page(&case, ""),
        Err(_) => pending.page_of_others(&case),
    })
}

/// A form counts only with the id of the login, which no other site knows: the cookie alone decides nothing.
pub(crate) async fn take(
    State(flow): State<Arc<BrowserFlow>>,
    Path((tenant, id)): ApprovalPath,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    if request.is_of_program() {
        return relay::relay_decision(&flow.store, (&tenant, &id), &request).await;
    }
    let site = flow.store.active_site(&tenant, &request)?;
    check_id(&site, &id)?;
    let Some(pending) = flow.approver_login(&site, &request, request.get("request")).await? else {
        return log_in_to_see(
            &site,
            &id,
            None,
            "Nothing was decided: you are not logged in, or your login has expired.",
        );
    };
    let case = ApprovalCase::find(&flow.store, &pending.key, &id).ok_or_else(|| unknown(&site))?;
    if let Err(reason) = pending.check(&case) {
        case.refused(&pending.key, &request, reason);
        return Err(pending.page_of_others(&case));
    }
    Box::pin(pending.decide(&case)).await
}

impl PendingLogin<'_> {
    /// Leads to the approval for which the person has logged in.
    pub(crate) fn to_approval(&self, id: &str) -> Answer {
        let query = if id.contains('?') { "" } else { "?console=no" };
        let answer = see_other(&self.site.path(&format!("approvals/{id}{query}")));
        self.site.with_cookie(answer, (LOGIN, &self.asked.id), limits::LOGIN_STEPS_MS / 1_000)
    }

    fn candidate(&self) -> Candidate<'_> {
        let Self { key, request, login, .. } = self;
        Candidate {
            principal: &key.principal,
            key: Some(&key.id),
            ip: request.source,
            mfa: login.second_factor,
        }
    }

    fn check(&self, case: &ApprovalCase<'_>) -> Result<(), Reason> {
        if self.key.principal == case.approval.principal {
            return Err(Reason::NoPermission);
        }
        case.may_approve(self.candidate())
    }

    fn page_of_others(&self, case: &ApprovalCase<'_>) -> Answer {
        if self.key.principal == case.approval.principal {
            return self.approval_page(case, "");
        }
        if case.could_approve(self.candidate()).is_err() {
            return unknown(&self.site);
        }
        let why = "Your role can decide this only with a second factor, from certain networks, or at certain hours.";
        let account = format!("You can set up a second factor at {}/account.", self.site.issuer);
        self.site.page("You cannot decide this now").alert(why).text(&account).done()
    }

    async fn decide(&self, case: &ApprovalCase<'_>) -> Result<Answer, Answer> {
        let Self { site, request, .. } = self;
        let again = |why: &str| self.approval_page(case, &format!("Nothing was decided. {why}"));
        let ApprovalDecision { approves, comment: reason, standing_ms } =
            ApprovalDecision::read(|name| request.get(name), case.is_unreadable())
                .map_err(|(_, why)| again(why))?;
        let step = ApprovalStep::Decide { approves, reason, standing_ms, on_behalf_of: None };
        match case.decide(&self.key, request, step).await {
            // Not its own page: a call that waits uses its approval up at once.
            Ok(()) => Ok(self.page_of_decision(case, approves)),
            Err(ProposalError::Rejected(why)) => Err(again(&format!("The decision was refused ({why})."))),
            Err(ProposalError::Unavailable(_)) => Err(site
                .page("Your decision may not have been saved")
                .outcome(Tone::Warning)
                .status(StatusCode::SERVICE_UNAVAILABLE)
                .text("Open the link again in a minute.")
                .done()),
        }
    }
}
