//! Runs the checks of a tenant, and decides whether their results need to be recorded.

use only1mcp_domain::State;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{CheckReport, CheckResult, CheckStatus, EvidenceDocument, TenantStatus};

use crate::check::Check;
use crate::checks::storage::newest_backup_ms;
use crate::checks::{SILENT_NODE, Subject, Verdict};
use crate::mapping::controls_with;
use crate::nodes::Nodes;

/// Returns the standards of the tenant's framework records, sorted.
pub fn standards_of<'s>(state: &'s State, tenant: &'s TenantId) -> Vec<&'s str> {
    let mut all: Vec<&str> = of_tenant(&state.plain.frameworks, tenant).map(|one| one.standard()).collect();
    all.sort_unstable();
    all.dedup();
    all
}

/// Whether the tenant's results are recorded: it has a framework, and is not closed.
pub fn is_monitored(state: &State, tenant: &TenantId) -> bool {
    state.tenants.get(tenant).is_some_and(|record| record.value.status != TenantStatus::Closed)
        && of_tenant(&state.plain.frameworks, tenant).next().is_some()
}

/// Runs the built-in checks that `standards` need, and one for each evidence document. `since_ms` is 0 in a result
/// whose status is not the recorded one.
pub fn evaluate(state: &State, tenant: &TenantId, standards: &[&str], nodes: &Nodes) -> Vec<CheckResult> {
    let subject = Subject::new(state, tenant, nodes);
    let needed =
        Check::ALL.into_iter().filter(|check| check.only_for().is_none_or(|id| standards.contains(&id)));
    let built_in = needed.filter_map(|check| run(check, &subject));
    let evidence = state.evidence_documents(tenant).filter_map(|document| {
        result(&subject, &document.check_id(), document.controls.clone(), expiry(state, document))
    });
    built_in.chain(evidence).collect()
}

/// Returns what the holder of the job must propose for the tenant; `None` if the recorded results are current.
pub fn check_report(state: &State, tenant: &TenantId, nodes: &Nodes, fence: u64) -> Option<CheckReport> {
    let mut results = Vec::new();
    if is_monitored(state, tenant) {
        results = evaluate(state, tenant, &standards_of(state, tenant), nodes);
        // The history then shows the check as not checked.
        results.retain(|result| result.status() != CheckStatus::Unknown);
        results.sort_by(|a, b| a.id.cmp(&b.id));
    }
    let is_due = !results.is_empty() && state.is_check_summary_due(tenant);
    let is_same = results.iter().map(summary).eq(state.check_results(tenant).map(summary));
    (is_due || !is_same).then(|| CheckReport { tenant: tenant.clone(), fence, results })
}

/// The fields whose change is recorded at once. A changed finding waits for the daily summary.
fn summary(result: &CheckResult) -> (&str, &str, u64) {
    (result.id.as_str(), result.status.as_str(), result.observed_at_ms)
}

fn run(check: Check, subject: &Subject<'_>) -> Option<CheckResult> {
    let mut verdict = check.definition().judge(subject);
    // The node that caused a lapse must not end it by falling silent.
    if verdict.finding.contains(SILENT_NODE.finding)
        && let Some(recorded) =
            subject.recorded(check.name()).filter(|one| one.status() == CheckStatus::NotMet)
    {
        verdict = Verdict {
            status: CheckStatus::NotMet,
            finding: recorded.finding.clone(),
            remedy: recorded.remedy.clone(),
        };
    }
    let observed_at_ms = if check == Check::Backups { newest_backup_ms(subject) } else { 0 };
    Some(CheckResult { observed_at_ms, ..result(subject, check.name(), controls_with(check), verdict)? })
}

fn expiry(state: &State, document: &EvidenceDocument) -> Verdict {
    if state.log_time.0 < document.expires_at_ms {
        let finding = format!("The evidence is current: {}.", document.title);
        return Verdict { status: CheckStatus::Met, finding, remedy: String::new() };
    }
    Verdict {
        status: CheckStatus::NotMet,
        finding: format!("The evidence has expired: {}.", document.title),
        remedy: format!("Replace it with `ctl compliance evidence set {}`.", document.id),
    }
}

/// `None` if `id` is no record id, which `apply` rules out for evidence documents.
fn result(subject: &Subject<'_>, id: &str, controls: Vec<String>, verdict: Verdict) -> Option<CheckResult> {
    let unchanged = subject.recorded(id).filter(|recorded| recorded.status() == verdict.status);
    Some(CheckResult {
        tenant: subject.tenant.clone(),
        id: RecordId::new(id).ok()?,
        status: verdict.status.name().to_owned(),
        finding: verdict.finding,
        remedy: verdict.remedy,
        controls,
        observed_at_ms: 0,
        since_ms: unchanged.map_or(0, |recorded| recorded.since_ms),
        summarized_at_ms: 0,
    })
}
