//! Explains a call from its audit event. The event has the result; the policy of that moment adds the details.

use only1mcp_client::audit::Event;
use only1mcp_domain::audit::EventOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::ledger::{AccountKey, Period, limit_of_account};
use only1mcp_domain::model::{InspectionAction, InspectionRule, Permission};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::LimitUse;
use only1mcp_proto::admin as pb;
use pb::outlook::Status;

use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::outlook::{Reader, refused};
use crate::ports::View;

pub(super) async fn explain(
    core: &Core,
    call: &AdminCall,
    message: pb::ExplainRequest,
) -> Result<pb::ExplainResponse, AdminError> {
    let tenant = call.tenant(&message.question.unwrap_or_default().tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    core.authorize_need(call, &view, &tenant, &RequiredAuthority::InTenant(Permission::AuditView))?;
    let event = Box::pin(read_event(core, call, &tenant, message.consistency, message.event_index)).await?;
    let question = question(&event);
    let by_policy =
        Box::pin(super::explain_question(core, call, message.consistency, Some(question.clone()))).await;
    let mut answer = match by_policy {
        Err(AdminError::PastNotKept { .. }) => {
            pb::ExplainResponse { read: core.read_info(&view), ..Default::default() }
        }
        other => other?,
    };
    let content = &event.content;
    let mut outlook = recorded(&event, &view, &Reader::of(core, call, &view, &tenant));
    let mut verdict = answer.verdict.take().unwrap_or_default();
    let conditions = verdict.outlook.take().unwrap_or_default().conditions;
    // Events have no arguments, second factor or exposure, so the policy may decide otherwise without them.
    if verdict.reason != outlook.reason {
        verdict = pb::Verdict { path: verdict.path, permission: verdict.permission, ..Default::default() };
        answer.remedies.clear();
        answer.paths.clear();
        outlook.conditions = conditions;
    } else if outlook.rule.is_empty() {
        outlook.rule.clone_from(&verdict.rule);
    }
    let allowed = outlook.status() == Status::Allowed;
    let result = if allowed { "admitted".to_owned() } else { format!("refused: {}", outlook.reason) };
    Ok(pb::ExplainResponse {
        summary: format!(
            "the call of {} by {} of {} was {result}",
            content.resource.id, content.actor.id, content.actor.tenant
        ),
        verdict: Some(pb::Verdict {
            allowed,
            reason: outlook.reason.clone(),
            ask: outlook.ask.clone(),
            policy_revision: content.revision.map_or(0, |revision| revision.0),
            depends_on: Vec::new(),
            outlook: Some(outlook),
            ..verdict
        }),
        question: Some(question),
        ..answer
    })
}

async fn read_event(
    core: &Core,
    call: &AdminCall,
    tenant: &TenantId,
    consistency: Option<pb::Consistency>,
    index: u64,
) -> Result<Box<Event>, AdminError> {
    let filter = pb::AuditFilter {
        tenant: tenant.to_string(),
        from_index: index,
        to_index: index,
        ..Default::default()
    };
    let request = pb::QueryAuditRequest { consistency, filter: Some(filter), ..Default::default() };
    let record = crate::audit::query::query(core, call, request).await?.records.pop();
    let event = record.and_then(|record| Event::decode(record).ok()).filter(Event::decides_call);
    event.map(Box::new).ok_or_else(|| {
        AdminError::invalid("event_index", "is not the admission or refusal of a call in this tenant")
    })
}

fn question(event: &Event) -> pb::Question {
    let content = &event.content;
    let mut personal =
        event.record.event.iter().flat_map(|event| &event.personal).flat_map(|part| &part.inside);
    let decrypted =
        personal.find(|field| field.name == "ip_address").and_then(|field| field.value.parse().ok());
    pb::Question {
        tenant: content.tenant.to_string(),
        principal: content.actor.id.clone(),
        principal_tenant: content.actor.tenant.clone(),
        action: Some(pb::question::Action::Execute(content.resource.id.clone())),
        project: event.detail("project").to_owned(),
        agent: event.detail("agent").to_owned(),
        ip: content.ip_address.or(decrypted).map(|ip| ip.to_string()).unwrap_or_default(),
        as_of_ms: content.log_time.0,
        ..Default::default()
    }
}

fn recorded(event: &Event, view: &View, reader: &Reader) -> pb::Outlook {
    let content = &event.content;
    if content.outcome == EventOutcome::Success {
        return pb::Outlook { status: Status::Allowed.into(), recorded: true, ..Default::default() };
    }
    let reason = Reason::ALL.iter().copied().find(|reason| reason.code() == content.reason);
    let finding = Finding::of_details(&content.details).find(|one| match reason {
        Some(Reason::ApprovalRequired | Reason::ApprovalRefused) => {
            one.action == InspectionAction::RequireApproval
        }
        Some(Reason::ContentNotAllowed | Reason::InvalidArguments | Reason::InspectionFailed) => {
            one.action == InspectionAction::Refuse
        }
        _ => false,
    });
    let folded = event.detail("count").parse::<u64>().ok().filter(|count| *count > 1).map(|count| {
        format!("the event counts {count} refusals within a second, and names only the first call")
    });
    let found = finding.as_ref().map(|one| format!("inspection found {}", one.kind));
    pb::Outlook {
        status: Status::Refused.into(),
        reason: content.reason.clone(),
        rule: finding.as_ref().map(|one| InspectionRule::rule_id(&one.rule).to_string()).unwrap_or_default(),
        detail: found.into_iter().chain(folded).collect::<Vec<_>>().join("; "),
        limits: exhausted_limit(event, view, reader).into_iter().collect(),
        recorded: true,
        ..reason.map(refused).unwrap_or_default()
    }
}

fn exhausted_limit(event: &Event, view: &View, reader: &Reader) -> Option<pb::outlook::Limit> {
    let account = parse_account(event.detail("limit"))?;
    let end = event.detail("resets_at_ms").parse().map_or(Period::TOTAL.end, TimestampMs);
    let Some(limit) = limit_of_account(&view.state, &account) else {
        let (limit, subject) = (account.limit.to_string(), account.subject.to_string());
        let period_end_ms = event.detail("resets_at_ms").parse().ok();
        return Some(pb::outlook::Limit {
            limit,
            subject,
            period_end_ms,
            hard: true,
            refuses: true,
            ..Default::default()
        });
    };
    let posted = view.state.ledger.accounts.get(&account).map(|found| found.posted);
    let mut wire =
        reader.limit(&LimitUse { account, end, limit, used: posted.unwrap_or(0), needed: 0 }, true);
    // The accounts of past periods are not kept for long.
    wire.used = wire.used.filter(|_| posted.is_some() || end > view.now);
    Some(wire)
}

/// Reads `TENANT LIMIT[ of SUBJECT] from START`.
fn parse_account(text: &str) -> Option<AccountKey> {
    let (name, start) = text.rsplit_once(" from ")?;
    let (tenant, name) = name.split_once(' ')?;
    let (limit, subject) = name.split_once(" of ").unwrap_or((name, ""));
    Some(AccountKey {
        tenant: TenantId::new(tenant).ok()?,
        limit: limit.parse().ok()?,
        subject: subject.into(),
        start: TimestampMs(start.parse().ok()?),
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn accounts_are_read_from_their_text() {
        for text in ["acme quota/requests from 60000", "acme budget/b of costs of sales from 2026 from 0"] {
            assert_eq!(super::parse_account(text).unwrap().to_string(), text);
        }
        assert_eq!(super::parse_account(""), None);
    }
}
