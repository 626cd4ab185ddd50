//! Records the results of control checks. Each change of status is an event. Once a day, further events repeat what is
//! not met, so that the events of any period also give the status at its start.

use only1mcp_domain::audit::{AuditEvent, EventKind, EventResource, Severity};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{CheckReport, CheckResult, CheckStatus, JobId, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{Keyed as _, Record as _};
use only1mcp_domain::state::State;

use super::evidence_document::check_controls;
use crate::activity_event::{detail, event_by_node};
use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::tenant::not_found;
use crate::records::Kind;
use crate::singleton_job;
use crate::validate::{Check, distinct, ensure, invalid, text};

/// The status of a check before its first result, and after its last.
const NO_STATUS: &str = "none";

/// Checks everything before the first event is appended, because events cannot be rolled back.
pub(crate) fn record(change: &mut Change<'_>, report: &CheckReport) -> Result<Report, Rejection> {
    singleton_job::ensure_holder(change, &JobId::Controls, report.fence)?;
    validate(change.state, report)?;
    let CheckReport { tenant, results, .. } = report;
    let stored: Vec<CheckResult> = change.state.check_results(tenant).cloned().collect();
    let now_ms = change.now().0;
    let last_summary_ms = stored.iter().map(|old| old.summarized_at_ms).max().unwrap_or(0);
    let is_summary = !results.is_empty() && change.state.is_check_summary_due(tenant);
    if is_summary {
        append_summary(change, report, &stored, last_summary_ms);
    }
    let summarized_at_ms = if is_summary { now_ms } else { last_summary_ms };
    for result in results {
        let old = stored.iter().find(|old| old.id == result.id);
        let unchanged = old.filter(|old| old.status == result.status);
        let since_ms = unchanged.map_or(now_ms, |old| old.since_ms);
        let new = CheckResult { since_ms, summarized_at_ms, ..result.clone() };
        if unchanged.is_none() {
            append_result(change, CheckResult::CHANGE_ACTION, &new, previous_details(old));
        } else if is_summary && new.status() == CheckStatus::NotMet {
            append_result(change, CheckResult::UNMET_ACTION, &new, Vec::new());
        }
        if old != Some(&new) {
            change.put(new);
        }
    }
    for old in stored.iter().filter(|old| results.iter().all(|result| result.id != old.id)) {
        let (status, finding, remedy) = (NO_STATUS.to_owned(), String::new(), String::new());
        let ended = CheckResult { status, finding, remedy, since_ms: now_ms, ..old.clone() };
        append_result(change, CheckResult::CHANGE_ACTION, &ended, previous_details(Some(old)));
        change.remove::<CheckResult>(&old.key());
    }
    if results.is_empty() && !stored.is_empty() {
        let stop = event(change, CheckResult::STOP_ACTION, tenant, "all");
        change.seal(&stop);
    }
    Ok(Report::silent())
}

fn validate(state: &State, CheckReport { tenant, results, .. }: &CheckReport) -> Check {
    if !state.tenants.contains_key(tenant) {
        return Err(not_found("tenant", tenant.as_str()));
    }
    CheckResult::check_bound(state, results.len())?;
    let ids: Vec<&RecordId> = results.iter().map(|result| &result.id).collect();
    distinct("results", &ids)?;
    results.iter().try_for_each(|result| {
        ensure(result.tenant == *tenant, "results", "has one of another tenant")?;
        ensure(result.status() != CheckStatus::Unknown, "status", "is none of met, not_met, outside")?;
        text("finding", &result.finding, limits::DESCRIPTION_BYTES_MAX)?;
        text("remedy", &result.remedy, limits::DESCRIPTION_BYTES_MAX)?;
        check_controls(&result.controls)
    })
}

fn previous_details(old: Option<&CheckResult>) -> Vec<(String, String)> {
    let Some(old) = old else { return vec![detail("previous", NO_STATUS)] };
    vec![
        detail("previous", old.status.as_str()),
        detail("previous_since_ms", old.since_ms.to_string()),
        detail("previous_finding", old.finding.as_str()),
    ]
}

fn append_summary(
    change: &mut Change<'_>,
    report: &CheckReport,
    stored: &[CheckResult],
    last_summary_ms: u64,
) {
    let count = |status: CheckStatus| {
        let with_status = report.results.iter().filter(|result| result.status() == status);
        detail(status.name(), with_status.count().to_string())
    };
    let mut details = Vec::from([CheckStatus::Met, CheckStatus::NotMet, CheckStatus::Outside].map(count));
    details.push(detail("previous_at_ms", last_summary_ms.to_string()));
    // Not truncated, because reports parse it.
    let statuses: Vec<String> = stored.iter().map(|old| format!("{}={}", old.id, old.status)).collect();
    details.push(("previous_statuses".to_owned(), statuses.join(",")));
    let event = AuditEvent { details, ..event(change, CheckResult::SUMMARY_ACTION, &report.tenant, "all") };
    change.seal(&event);
}

fn append_result(
    change: &mut Change<'_>,
    action: &str,
    result: &CheckResult,
    mut details: Vec<(String, String)>,
) {
    details.extend([
        detail("status", result.status.as_str()),
        detail("since_ms", result.since_ms.to_string()),
        detail("finding", result.finding.as_str()),
        detail("remedy", result.remedy.as_str()),
        // Not truncated like other details, because reports parse it.
        ("controls".to_owned(), result.controls.join(",")),
    ]);
    let severity = if result.status() == CheckStatus::NotMet { Severity::Warning } else { Severity::Notice };
    let event = AuditEvent { severity, details, ..event(change, action, &result.tenant, result.id.as_str()) };
    change.seal(&event);
}

fn event(change: &Change<'_>, action: &str, tenant: &TenantId, check: &str) -> AuditEvent {
    AuditEvent {
        kind: EventKind::ComplianceCheck,
        tenant: tenant.clone(),
        action: action.to_owned(),
        resource: EventResource { kind: "check".to_owned(), id: check.to_owned() },
        ..event_by_node(change, change.node(), change.now())
    }
}

impl Kind for CheckResult {
    const TITLE: &'static str = "check result";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::RELEASE_24;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new().text("id", &self.id).text("status", &self.status).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is written by the job that checks controls"))
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "is deleted after the tenant's last framework"))
    }
}
