//! Asks external checkers whether they can find what their records ask for.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, Checker, RecordName};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::State;
use tokio::time::{Duration, Instant};

use crate::call::AdminCall;
use crate::core::Core;

/// A checker that is down must not hold up the change that replaces it.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// Returns a warning for each checker that lacks something, or does not say.
pub(crate) async fn checker_warnings(
    core: &Core,
    call: &AdminCall,
    checkers: Vec<Checker>,
) -> Vec<(RecordName, String)> {
    let wait = WAIT_MAX.min(call.deadline.saturating_duration_since(Instant::now()) / 4);
    let timeout_ms = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX).max(1);
    let (mut names, mut questions) = (Vec::new(), Vec::new());
    let stored = core.ports.cluster.view().state;
    let resolved = core.ports.secrets.with_values(&stored);
    for checker in checkers.into_iter().take(limits::CHECKERS_PER_TENANT_MAX) {
        // A referenced secret goes only to a checker that is stored as it is.
        let (tenant, id) = (&checker.tenant, checker.id.as_str());
        let same = resolved.checker(tenant, id).filter(|_| stored.checker(tenant, id) == Some(&checker));
        let checker = same.unwrap_or(&checker).clone();
        if checker.ensure_resolved().is_err() {
            continue;
        }
        names.push(AnyRecord::from(checker.clone()).name());
        questions.push(core.ports.gateway.checker_gap(Checker { timeout_ms, ..checker }));
    }
    let gaps = join_all(questions).await;
    names.into_iter().zip(gaps).filter_map(|(name, gap)| Some((name, gap?))).collect()
}

/// Returns the checkers among the changed records, and those of changed rules. The caller must be allowed to make all
/// changes, because nodes will contact the addresses in them.
pub(crate) fn checkers_of_change<'c>(
    changed: impl Iterator<Item = &'c RecordName>,
    before: &State,
    after: &State,
) -> Vec<Checker> {
    let mut found = BTreeMap::new();
    for name in changed.filter(|name| matches!(name.kind.as_str(), "checker" | "inspection_rule")) {
        let id = match after.record(name).map(|record| record.value) {
            Some(AnyRecord::InspectionRule(rule)) => rule.checker,
            _ if name.kind == "checker" => name.name.clone(),
            _ => continue,
        };
        let Some(mut checker) = after.checker(&name.tenant, &id).cloned() else { continue };
        // A stored secret goes to a new address only once the audit trail has that change.
        if before
            .checker(&name.tenant, &id)
            .is_some_and(|old| old.url != checker.url && old.secret == checker.secret)
        {
            checker.secret.clear();
        }
        found.insert((&name.tenant, id), checker);
    }
    found.into_values().collect()
}
