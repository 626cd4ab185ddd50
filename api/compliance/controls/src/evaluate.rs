//! Runs the checks of a tenant, and decides whether their results need to be recorded.

use only1mcp_domain::State;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{CheckReport, CheckResult, CheckStatus, EvidenceDocument, TenantStatus};

use crate::check::Check;
use crate::checks::{Subject, Verdict, access, configuration, storage, trail};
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

/// Runs the built-in checks that `standards` need, and one for each evidence document. A check that lacks the facts of a
/// node keeps its recorded result. `since_ms` is 0 in a result whose status is not the recorded one.
pub fn evaluate(state: &State, tenant: &TenantId, standards: &[&str], nodes: &Nodes) -> Vec<CheckResult> {
    let subject = Subject { state, tenant, nodes };
    let needed =
        Check::ALL.into_iter().filter(|check| check.only_for().is_none_or(|id| standards.contains(&id)));
    let built_in =
        needed.filter_map(|check| result(&subject, check.name(), controls_with(check), run(check, &subject)));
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

fn run(check: Check, subject: &Subject<'_>) -> Verdict {
    match check {
        Check::SecondFactors => access::second_factors(subject),
        Check::IdleTimeout => access::idle_timeout(subject),
        Check::Lockout => access::lockout(subject),
        Check::DormantAccounts => access::dormant_accounts(subject),
        Check::Encryption => storage::encryption(subject),
        Check::KeyRotation => storage::key_rotation(subject),
        Check::Backups => storage::backups(subject),
        Check::VerifiedChain => trail::verified_chain(subject),
        Check::Drift => configuration::drift(subject),
        Check::Sinks => trail::sinks(subject),
        Check::Retention => trail::retention(subject),
        Check::HipaaRetention => trail::hipaa_retention(subject),
        Check::ProcessingRecord => configuration::processing_record(subject),
    }
}

fn expiry(state: &State, document: &EvidenceDocument) -> Verdict {
    if state.log_time.0 < document.expires_at_ms {
        return Verdict::met(format!("The evidence is current: {}.", document.title));
    }
    Verdict::not_met(
        format!("The evidence has expired: {}.", document.title),
        format!("Replace it with `ctl compliance evidence add {}`.", document.id),
    )
}

/// `None` if `id` is no record id, which `apply` rules out for evidence documents.
fn result(subject: &Subject<'_>, id: &str, controls: Vec<String>, verdict: Verdict) -> Option<CheckResult> {
    let recorded = subject.recorded(id);
    if verdict.status == CheckStatus::Unknown && recorded.is_some() {
        return recorded.cloned();
    }
    let unchanged = recorded.filter(|recorded| recorded.status() == verdict.status);
    Some(CheckResult {
        tenant: subject.tenant.clone(),
        id: RecordId::new(id).ok()?,
        status: verdict.status.name().to_owned(),
        finding: verdict.finding,
        remedy: verdict.remedy,
        controls,
        observed_at_ms: verdict.observed_at_ms,
        since_ms: unchanged.map_or(0, |recorded| recorded.since_ms),
        summarized_at_ms: 0,
    })
}
