//! Starts runs, counts their use, keeps them within their parents, and deletes them after their end.
//!
//! A run gives its holder nothing that its parent lacks. INVARIANT: P10

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use only1mcp_domain::activity::{Admission, Completion, ItemKind, Refusal};
use only1mcp_domain::audit::{EventKind, Severity};
use only1mcp_domain::ids::{ApiKeyId, TenantId};
use only1mcp_domain::ledger::Period;
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    ApiKey, KeyTerms, RUN_CHAIN_DETAIL, Run, RunScope, RunUsage, SelfService, run_chain,
};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::{State, Versioned};

use crate::audit::Report;
use crate::change::Change;
use crate::escalation::issuer::key_of;
use crate::json::Object;
use crate::people::{expiry, run_as};
use crate::records::fits_row;
use crate::validate::{Check, at_most, ensure, invalid, list_of};

/// Checks a new run, and returns it with the limits of the credential that starts it.
pub(crate) fn accept(change: &mut Change<'_>, key: &ApiKey, asked: &Run) -> Result<ApiKey, Rejection> {
    let parent = key_of(change.state, change.actor()).cloned();
    let parent = parent.filter(|parent| (&parent.tenant, &parent.principal) == (&key.tenant, &key.principal));
    let parent = parent.ok_or_else(|| invalid("principal", "is not the owner of the caller's key"))?;
    run_as::refuse(change)?;
    let is_disabled = are_disabled(change.state, &key.tenant);
    ensure(!is_disabled, "run", "is not allowed: the tenant's login policy has runs_disabled")?;
    ensure(parent.login.as_ref().is_none_or(|login| !login.waits), "key", "waits for a second factor")?;
    ensure(key.has_secret() && key.run_as.is_none(), "run", "is only for a plain key with a secret")?;
    check_request(change, key, asked)?;

    let inherited = parent.run().cloned().unwrap_or_default();
    at_most(inherited.ancestors.len() + 1, limits::RUN_DEPTH_MAX, "nested runs")?;
    let own_scopes = asked.scopes.iter().filter(|scope| **scope != RunScope::default()).cloned();
    let run = Run {
        ancestors: inherited.ancestors.into_iter().chain([parent.id.clone()]).collect(),
        budget_pico_usd: asked.budget_pico_usd,
        scopes: inherited.scopes.into_iter().chain(own_scopes).collect(),
        roles: parent.only_roles().to_vec(),
        second_factor: parent.shows_second_factor(),
        agent: parent.agent().or(asked.agent.as_ref()).cloned(),
        usage: RunUsage::default(),
    };
    let origin = SelfService {
        provider: parent.provider().cloned(),
        parent: Some(parent.id.clone()),
        run: Some(Box::new(run)),
    };
    let key =
        within(&parent, ApiKey { self_service: Some(Box::new(origin)), rotated_from: None, ..key.clone() });
    fits_row(&key)?;
    make_room(change, &key).map(|()| key)
}

fn are_disabled(state: &State, tenant: &TenantId) -> bool {
    state.login_policy(tenant).is_some_and(|policy| policy.runs_disabled)
}

/// Runs after an entry that changed a login policy or the feature level. INVARIANT: P4
pub(crate) fn end_disabled(change: &mut Change<'_>) {
    if change.state.feature_level() < limits::FEATURE_LEVEL_DEFAULTS {
        return;
    }
    for (tenant, principal) in change.state.principals.clone().keys() {
        if are_disabled(change.state, tenant) {
            let runs = change.state.runs_of(tenant, principal);
            for (_, id) in runs.iter().filter(|(end, _)| *end == Period::TOTAL.end) {
                expiry::end(change, id, Some("runs_disabled"));
            }
        }
    }
}

fn check_request(change: &Change<'_>, key: &ApiKey, asked: &Run) -> Check {
    // The proposer's estimate of log time can be slightly ahead.
    let latest = change.now().max(key.created_at).plus_ms(limits::RUN_MS_MAX);
    ensure(key.expires_at.is_some_and(|at| at <= latest), "ttl", "is longer than 7 days")?;
    let is_amount = |amount: i128| (1..=limits::BUDGET_AMOUNT_MAX).contains(&amount);
    ensure(
        asked.budget_pico_usd.is_none_or(is_amount),
        "budget",
        "is zero, or more than any budget may hold",
    )?;
    list_of("scopes", asked.scopes.len(), 1)?;
    let patterns = asked.scopes.iter().map(|scope| scope.tools.len() + scope.models.len()).sum();
    list_of("scope", patterns, limits::RUN_PATTERNS_MAX)
}

/// Returns the run with its parent's scope and terms, and an end that is no later.
fn within(parent: &ApiKey, run: ApiKey) -> ApiKey {
    let terms = KeyTerms {
        issued_by: parent.issuer().cloned(),
        withheld_grants: parent.withheld_grants().to_vec(),
        kept: parent.kept().to_vec(),
        first_key: parent.first_id().cloned(),
        ..KeyTerms::default()
    };
    ApiKey {
        expires_at: run.expires_at.into_iter().chain(parent.invalid_from()).min(),
        projects: parent.projects.clone(),
        tools: parent.tools.clone(),
        terms: terms.boxed(),
        ..run
    }
}

fn make_room(change: &mut Change<'_>, key: &ApiKey) -> Check {
    let own = change.state.runs_of(&key.tenant, &key.principal);
    if own.len() >= limits::RUNS_PER_PRINCIPAL_MAX {
        match own.get_min().filter(|(ended_at, _)| *ended_at <= change.now()) {
            Some((_, oldest)) => delete(change, oldest),
            None => at_most(own.len() + 1, limits::RUNS_PER_PRINCIPAL_MAX, "runs of one principal")?,
        }
    }
    at_most(change.state.runs_in(&key.tenant) + 1, limits::RUNS_PER_TENANT_MAX, "runs in one tenant")
}

pub(crate) fn describe(run: &Run) -> Object {
    let own = run.scopes.last().cloned().unwrap_or_default();
    Object::new()
        .texts("ancestors", &run.ancestors)
        .optional("budget_usd", run.budget_pico_usd.map(|amount| PicoUsd(amount).to_string()))
        .some_texts("tools", own.tools.iter().map(|glob| glob.as_str()))
        .some_texts("models", own.models.iter().map(|glob| glob.as_str()))
}

/// Runs are frequent and give nobody a right, so their events are those of a session. Other keys keep their report.
pub(crate) fn as_event(state: &State, key: &ApiKey, report: Report, kind: EventKind) -> Report {
    let Some(chain) = chain_of(state, Some(&key.id)) else { return report };
    report.kind(kind).severity(Severity::Info).detail(RUN_CHAIN_DETAIL, chain)
}

/// Returns the chain for the events of a caller; `None` for a key that is no run.
pub(crate) fn chain_of(state: &State, key: Option<&ApiKeyId>) -> Option<String> {
    Some(state.runs_of_call(key)).filter(|runs| !runs.is_empty()).map(|runs| run_chain(&runs))
}

/// Runs after every entry. Follows the keys that differ from `before`, so that no way to end or limit a key misses its runs.
/// INVARIANT: P4
pub(crate) fn follow_parents(change: &mut Change<'_>, before: &OrdMap<ApiKeyId, Versioned<ApiKey>>) {
    if change.state.lookup.runs_by_parent.is_empty() || before.ptr_eq(&change.state.api_keys) {
        return;
    }
    #[cfg(feature = "mutants")]
    if only1mcp_domain::mutants::is(only1mcp_domain::mutants::Mutant::RunOutlivesParent) {
        return;
    }
    let changed = before.diff(&change.state.api_keys).filter_map(|item| match item {
        DiffItem::Add(..) => None,
        DiffItem::Update { old: (id, old), new: (_, new) } => (old.revision != new.revision).then_some(id),
        DiffItem::Remove(id, _) => Some(id),
    });
    let mut open: Vec<ApiKeyId> = changed.cloned().collect();
    while let Some(id) = open.pop() {
        let parent = change.state.api_keys.get(&id).map(|record| record.value.clone());
        for child in change.state.child_runs(&id).cloned().collect::<Vec<_>>() {
            open.push(child.id.clone());
            match &parent {
                None => {
                    end_with_parent(change, &child);
                    delete(change, &child.id);
                }
                Some(parent) if parent.check(change.now()).is_err() => end_with_parent(change, &child),
                Some(parent) => {
                    let limited = within(parent, child.clone());
                    if limited != child && child.revoked_at.is_none() {
                        change.policy_changed(Some(&child.tenant));
                        change.put(limited);
                    }
                }
            }
        }
    }
}

fn end_with_parent(change: &mut Change<'_>, run: &ApiKey) {
    if run.revoked_at.is_none() {
        expiry::end(change, &run.id, Some("parent_ended"));
    }
}

/// Runs after every entry. It leaves no event, because an ended run decides nothing.
pub(crate) fn delete_due(change: &mut Change<'_>) {
    for _ in 0..limits::FORGET_PER_ENTRY_MAX {
        let oldest = change.state.lookup.ended_runs.get_min();
        let due = oldest.filter(|(at, _)| at.plus_ms(limits::ENDED_RUN_AGE_MS) <= change.now());
        let Some((_, id)) = due.cloned() else { break };
        delete(change, &id);
    }
}

/// Deletes a run with its account. Its parent keeps its usage.
fn delete(change: &mut Change<'_>, id: &ApiKeyId) {
    let Some(key) = change.state.api_keys.get(id).map(|record| record.value.clone()) else { return };
    let usage = change.state.run_usage(&key);
    add_usage(change, key.run().and_then(|run| run.ancestors.last()), usage);
    let account = key.run_account();
    if change.state.ledger.accounts.contains_key(&account) {
        change.state.ledger.unset_account(&account);
        change.touch(&account);
    }
    change.remove::<ApiKey>(id);
}

pub(crate) fn count_admission(change: &mut Change<'_>, admission: &Admission) {
    let is_model = admission.kind == ItemKind::Model;
    let usage = RunUsage {
        model_calls: is_model.into(),
        tool_calls: (!is_model).into(),
        priced_calls: admission.quote.is_some().into(),
        unpriced_calls: (is_model && admission.quote.is_none()).into(),
        ..RunUsage::default()
    };
    add_usage(change, admission.caller.key.as_ref().filter(|_| !admission.is_delivery()), usage);
}

pub(crate) fn count_completion(change: &mut Change<'_>, completion: &Completion) {
    let Some(cost) = completion.cost.as_deref().filter(|cost| !cost.runs.is_empty()) else { return };
    let usage = RunUsage {
        cost_pico_usd: cost.total().map_or(0, |total| total.0),
        settled_calls: (!cost.delivered).into(),
        unpriced_calls: cost.lines.iter().any(|line| line.price.is_none() && line.units > 0).into(),
        ..RunUsage::default()
    };
    let innermost = cost.runs.iter().rfind(|id| change.state.run(id).is_some());
    add_usage(change, innermost, usage);
}

pub(crate) fn count_refusal(change: &mut Change<'_>, refusal: &Refusal) {
    let usage = RunUsage { refusals: refusal.count.into(), ..RunUsage::default() };
    add_usage(change, refusal.caller.key.as_ref(), usage);
}

/// Does nothing for a key that is no run.
fn add_usage(change: &mut Change<'_>, id: Option<&ApiKeyId>, usage: RunUsage) {
    let id = id.filter(|id| change.state.run(id).is_some());
    let Some(mut record) = id.and_then(|id| change.state.api_keys.get(id)).cloned() else { return };
    record.value.run_mut().into_iter().for_each(|run| run.usage = run.usage.plus(usage));
    change.put_unchanged(record);
}
