//! A ticket system relays an approver's decision, with the key of a relay that the rule names.

use http::StatusCode;
use http::header::{HeaderValue, WWW_AUTHENTICATE};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{ApiKey, ApprovalStatus, ApprovalStep, PrincipalKind};
use only1mcp_domain::outcome::Rejection;
use serde::Deserialize;
use serde_json::json;

use super::case::{ApprovalCase, Candidate};
use super::words::one_line;
use crate::answer::{Answer, ok};
use crate::http_request::HttpRequest;
use crate::port::ProposalError;
use crate::store::LoginStore;

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Verdict {
    Approve,
    Refuse,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct DecisionRequest {
    decision: Verdict,
    /// A principal's id, or a person's mail address.
    approver: String,
    #[serde(default)]
    reason: String,
    #[serde(default)]
    standing_ms: u64,
}

fn refuse(status: StatusCode, code: &str, message: &str) -> Answer {
    ok(status, &json!({"code": code, "message": message}))
}

fn unavailable() -> Answer {
    let why = "no quorum is reachable: send the same request again";
    refuse(StatusCode::SERVICE_UNAVAILABLE, "UNAVAILABLE", why)
}

/// Only relays learn that an approval exists.
fn unknown() -> Answer {
    let why = "there is no such approval, it has been used or has ended, or this key does not belong to a relay of its rule";
    refuse(StatusCode::NOT_FOUND, "NOT_FOUND", why)
}

async fn authenticate(
    store: &LoginStore,
    tenant: &str,
    http_request: &HttpRequest,
) -> Result<ApiKey, Answer> {
    let Some(id) = store.port.authenticate(http_request.bearer(), http_request.source) else {
        let why = "send the API key of a relay as bearer token";
        let code =
            if http_request.bearer().is_empty() { "NO_CREDENTIALS" } else { Reason::KeyUnknown.code() };
        let mut answer = refuse(StatusCode::UNAUTHORIZED, code, why);
        answer.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        return Err(answer);
    };
    // INVARIANT: P4
    if !store.port.catch_up().await {
        return Err(unavailable());
    }
    let key = store.port.state().0.api_keys.get(&id).map(|record| record.value.clone());
    key.filter(|key| key.tenant.as_str() == tenant).ok_or_else(unknown)
}

pub(super) async fn relay_decision(
    store: &LoginStore,
    (tenant, id): (&str, &str),
    http_request: &HttpRequest,
) -> Result<Answer, Answer> {
    let key = authenticate(store, tenant, http_request).await?;
    let request: DecisionRequest = serde_json::from_slice(&http_request.body).map_err(|why| {
        let form = r#"send {"decision": "approve" or "refuse", "approver": ID or MAIL, "reason": TEXT}"#;
        refuse(StatusCode::BAD_REQUEST, "INVALID", &format!("{:.200}: {form}", why.to_string()))
    })?;
    let case = ApprovalCase::find(store, &key, id).ok_or_else(unknown)?;
    let relay =
        Candidate { principal: &key.principal, key: Some(&key.id), ip: http_request.source, mfa: false };
    case.may_relay(relay).map_err(|reason| {
        case.refused(&key, http_request, reason);
        unknown()
    })?;
    let approver = case.approver_named(request.approver.trim()).map_err(|reason| {
        case.refused(&key, http_request, reason);
        let why = "approver: give the id of one of the rule's approvers, or a mail address that just one of them has";
        refuse(StatusCode::FORBIDDEN, "NOT_APPROVER", why)
    })?;
    let (approves, decided_by) = (request.decision == Verdict::Approve, format!("{tenant}/{approver}"));
    let status = if approves { ApprovalStatus::Approved } else { ApprovalStatus::Refused };
    let done = ok(StatusCode::OK, &json!({"id": id, "status": status.name(), "decided_by": decided_by}));
    let old = &case.approval;
    if old.status != ApprovalStatus::Waiting {
        // Ticket systems repeat a request whose answer they missed.
        let is_repeated = old.decided_by == decided_by && approves != (old.status == ApprovalStatus::Refused);
        let why = format!("the approval is already {}", old.status.name());
        return if is_repeated { Ok(done) } else { Err(refuse(StatusCode::CONFLICT, "INVALID", &why)) };
    }
    let (reason, standing_ms) = (one_line(&request.reason), request.standing_ms);
    let step = ApprovalStep::Decide { approves, reason, standing_ms, on_behalf_of: Some(approver) };
    match case.decide(&key, http_request, step).await {
        Ok(()) => Ok(done),
        Err(ProposalError::Unavailable(_)) => Err(unavailable()),
        Err(ProposalError::Rejected(why)) => {
            let status = match why {
                Rejection::Forbidden { .. } => StatusCode::FORBIDDEN,
                Rejection::NotFound { .. } => StatusCode::NOT_FOUND,
                _ => StatusCode::BAD_REQUEST,
            };
            Err(refuse(status, why.code(), &why.to_string()))
        }
    }
}

impl ApprovalCase<'_> {
    /// The ticket system answers for network, hour and second factor: it alone has seen the approver.
    fn approver_named(&self, name: &str) -> Result<PrincipalId, Reason> {
        let (state, tenant) = (&self.view.state, &self.approval.tenant);
        let may = |principal: &PrincipalId| {
            self.could_approve(Candidate { principal, key: None, ip: None, mfa: false })
        };
        let by_id = PrincipalId::new(name).ok();
        if let Some(id) = by_id.filter(|id| state.principals.contains_key(&(tenant.clone(), id.clone()))) {
            return may(&id).map(|()| id);
        }
        // The asker counts too: a second record with its address must not let it decide.
        let mut found = state
            .principals_of(tenant)
            .filter(|known| known.kind == PrincipalKind::Person && name.contains('@'))
            .filter(|known| known.id == self.approval.principal || may(&known.id).is_ok())
            .filter_map(|known| self.store.port.open_person(state, known))
            .filter(|known| known.email.eq_ignore_ascii_case(name));
        match (found.next(), found.next()) {
            (Some(one), None) => may(&one.id).map(|()| one.id),
            _ => Err(Reason::NoPermission),
        }
    }
}
