//! Writes cost records: of calls, of amounts posted without a call, and of corrections.
//! INVARIANT: P1 (every amount posted on an account of money or tokens has a record in the same entry, except
//! the estimated tokens of a call without a cost, which its event states)

use std::collections::BTreeMap;

use only1mcp_domain::activity::{Completion, ItemKind};
use only1mcp_domain::audit::Severity;
use only1mcp_domain::command::CorrectCost;
use only1mcp_domain::cost::{Cost, CostCharge, CostKind, CostRecord};
use only1mcp_domain::ids::{AuditIndex, MeteringId, NodeId, TenantId};
use only1mcp_domain::ledger::{AccountKey, Forfeit, Posted, limit_of_account};
use only1mcp_domain::limits;
use only1mcp_domain::model::Measure;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::price::{Amounts, Meter, PriceSubject};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::activity::check_item;
use crate::audit::Report;
use crate::change::Change;
use crate::cost_retention::ensure_cost_record_kept;
use crate::kinds::tenant::ensure_open;
use crate::operator_limits::may_refund;
use crate::validate::{Check, at_most, ensure, invalid, list_of, stated_reason};

/// How far a node's clock may be ahead at the end of a month.
const MONTH_AHEAD_MS: u64 = 24 * 3_600 * 1_000;

/// Checks that an amount is positive.
fn ensure_positive(field: &str, amount: i128) -> Check {
    ensure(amount > 0, field, "is not more than zero")
}

/// Checks that a call's cost is well formed. The numbers themselves are the node's and are not checked.
pub(super) fn check(completion: &Completion, now: TimestampMs) -> Check {
    let Some(cost) = &completion.cost else { return Ok(()) };
    list_of("cost.lines", cost.lines.len(), Meter::count_max(cost.lines.iter().map(|line| line.meter)))?;
    check_item(&cost.item)?;
    let near = cost.month.0 <= now.0.saturating_add(MONTH_AHEAD_MS);
    ensure(near, "cost.month", "has not begun")?;
    cost.fault().map_or(Ok(()), |fault| Err(invalid("cost", fault)))
}

/// Counts the call's usage. Returns each meter that exceeded the bound declared for the tool, with the amount used.
pub(super) fn count_usage(change: &mut Change<'_>, completion: &Completion) -> Vec<(Meter, u64)> {
    let Some(cost) = &completion.cost else { return Vec::new() };
    let used = cost.usage();
    // A month from before a rewind would displace a real one.
    if cost.month <= change.now().plus_ms(MONTH_AHEAD_MS) {
        let (state, tenant) = (&*change.state, &completion.tenant);
        let has_scopes =
            state.feature_level() >= limits::RELEASE_36 && state.month_usage.has_scopes(tenant, cost.month);
        let prices =
            cost.lines.iter().filter_map(|line| Some((line.meter, line.price.as_ref()?, line.price_version)));
        let scopes =
            if has_scopes { state.usage_by_scope(tenant, cost, prices) } else { vec![(String::new(), used)] };
        for (scope, used) in scopes {
            change.count_usage((tenant.clone(), cost.month, scope), &used);
        }
    }
    let Some(id) = &cost.metering else { return Vec::new() };
    let Some(declared) = known_bounds(change.state, &completion.tenant, id) else { return Vec::new() };
    let over = |(meter, units): &(Meter, u64)| declared.get(*meter).is_some_and(|bound| *units > bound);
    let over: Vec<(Meter, u64)> = used.iter().filter(over).collect();
    if !over.is_empty() {
        let raised = over.iter().fold(Amounts::default(), |all, (meter, units)| {
            all.with(*meter, (*units).min(limits::UNITS_MAX))
        });
        change.raise(&completion.tenant, id, &raised);
    }
    over
}

/// Returns the model that served a call, if its metering does not declare it.
pub(super) fn undeclared_model<'a>(state: &State, completion: &'a Completion) -> Option<&'a str> {
    let cost = completion.cost.as_deref().filter(|cost| !cost.model_answered.is_empty())?;
    let id = cost.metering.as_ref().filter(|_| state.feature_level() >= limits::release_35::COST_BASIS)?;
    let owners = [completion.tenant.clone(), TenantId::system()];
    let mut meterings =
        owners.into_iter().filter_map(|owner| state.meterings.get(&(owner, id.clone()))).peekable();
    meterings.peek()?;
    // The upstream chose the text, and nothing can be erased from the event.
    let is_plain = cost.model.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:/".contains(&byte));
    meterings.all(|metering| metering.value.declared_model(&cost.model).is_none()).then_some(if is_plain {
        cost.model.as_str()
    } else {
        "[model]"
    })
}

/// Returns the most that one call of the tool can use: the declared bound, or the highest usage seen in this tenant's
/// calls. If both the tenant and `system` have a metering of that id, the smaller bound counts: the completion does not
/// say which of them measured the call, and raising a bound that is high enough changes nothing.
fn known_bounds(state: &State, tenant: &TenantId, id: &MeteringId) -> Option<Amounts> {
    let declared = |of: TenantId| Some(state.meterings.get(&(of, id.clone()))?.value.bounds);
    let raised = state.raised.get(&(tenant.clone(), id.clone())).copied().unwrap_or_default();
    let bounds = match (declared(tenant.clone()), declared(TenantId::system())) {
        (Some(own), Some(shared)) => own.smaller_of(&shared),
        (Some(one), None) | (None, Some(one)) => one,
        (None, None) => return None,
    };
    Some(bounds.larger_of(&raised))
}

/// Writes the cost record of a call whose completion has `audit_index`.
pub(super) fn record_call(
    change: &mut Change<'_>,
    node: NodeId,
    completion: &Completion,
    posted: &[Posted],
    audit_index: AuditIndex,
) {
    if completion.cost.is_none() && completion.tokens.is_some() {
        let tokens = posted
            .iter()
            .filter(|posted| posted.account.limit == only1mcp_domain::ledger::LimitId::QuotaTokens);
        return change.estimated.extend(tokens.map(|posted| (posted.account.clone(), posted.due)));
    }
    let charges =
        posted.iter().filter_map(|posted| recorded_charge(change.state, &posted.account, posted.due));
    let charges: Vec<CostCharge> = charges.collect();
    if charges.is_empty() && completion.cost.is_none() {
        return;
    }
    let mut cost = completion.cost.clone();
    // A URI or an address can name a person. The call's event has it, where erasure reaches it.
    let level = change.state.feature_level();
    if let Some(cost) = cost.as_mut()
        && ((cost.kind == ItemKind::Resource && level >= limits::release_35::DELEGATION)
            || (level >= limits::release_35::SUCCESSION
                && only1mcp_domain::free_text::is_free_name(&cost.item)))
    {
        cost.item = resource_group(change.state, &completion.tenant, cost);
    }
    if let Some(cost) = cost.as_mut()
        && !super::activity_event::keeps_agent_session(change, &cost.agent_session)
    {
        cost.agent_session.clear();
    }
    change.put_cost(CostRecord {
        tenant: completion.tenant.clone(),
        log_time: change.now(),
        audit_index,
        part: 0,
        kind: CostKind::Call,
        node,
        call: Some(completion.call),
        observed_at: completion.observed_at,
        cost,
        charges,
        corrects: None,
        adjustment: None,
    });
}

/// Returns what a cost record has in place of a URI: the pattern of its price, if that names the upstream.
fn resource_group(state: &State, tenant: &TenantId, cost: &Cost) -> String {
    let prefix = format!("{}__", cost.upstream);
    let pattern = cost.lines.iter().find_map(|line| {
        match &state.price_version(tenant, line.price.as_ref()?, line.price_version)?.value.subject {
            PriceSubject::Tool(tools) => Some(tools.as_str()).filter(|pattern| pattern.starts_with(&prefix)),
            PriceSubject::Model { .. } => None,
        }
    });
    pattern.map_or_else(|| format!("{prefix}[resource]"), str::to_owned)
}

/// Writes the cost records of amounts that were posted without a call, one for each tenant.
pub(super) fn record_forfeits(
    change: &mut Change<'_>,
    node: NodeId,
    forfeits: &[Forfeit],
    audit_index: AuditIndex,
) {
    let mut of: BTreeMap<(TenantId, CostKind), Vec<CostCharge>> = BTreeMap::new();
    for forfeit in forfeits {
        if let Some(charge) = recorded_charge(change.state, &forfeit.account, forfeit.amount) {
            let key = (forfeit.account.tenant.clone(), CostKind::from(forfeit.reason));
            of.entry(key).or_default().push(charge);
        }
    }
    for ((tenant, kind), charges) in of {
        // The size of a row is limited, so many accounts make several records of one event.
        for (part, charges) in (0..).zip(charges.chunks(limits::COST_CHARGES_MAX)) {
            change.put_cost(CostRecord {
                tenant: tenant.clone(),
                log_time: change.now(),
                audit_index,
                part,
                kind,
                node,
                call: None,
                observed_at: change.entry.observed_at,
                cost: None,
                charges: charges.to_vec(),
                corrects: None,
                adjustment: None,
            });
        }
    }
}

/// Returns the charge as a cost record states it; `None` if nothing was posted, or if the account counts calls, which
/// cost records leave out.
fn recorded_charge(state: &State, account: &AccountKey, amount: i128) -> Option<CostCharge> {
    let measure = limit_of_account(state, account).map(|limit| limit.measure);
    let recorded = amount != 0 && matches!(measure, None | Some(Measure::Cost | Measure::Tokens));
    recorded.then(|| CostCharge { account: account.clone(), measure, amount })
}

/// Corrects a cost record: takes charges back from their accounts. The part distinguishes several records of one event.
/// INVARIANT: P1 (a record is corrected once, and no account goes below zero)
pub(super) fn correct(change: &mut Change<'_>, correction: &CorrectCost) -> Result<Report, Rejection> {
    let CorrectCost { tenant, record, charges, reason } = correction;
    ensure_open(change.state, tenant)?;
    stated_reason(change.state, reason, limits::DESCRIPTION_BYTES_MAX)?;
    ensure(!charges.is_empty(), "charges", "is empty: there is nothing to take back")?;
    list_of("charges", charges.len(), limits::CALL_ACCOUNTS_MAX)?;
    let key = (tenant.clone(), record.index, record.part);
    ensure_cost_record_kept(change.state, tenant, *record)?;
    ensure(!change.state.corrected.contains_key(&key), "record", "was corrected before")?;
    let is_unbatched = record.index >= change.state.batch_corrected_before(tenant);
    ensure(is_unbatched, "record", "may have been corrected meanwhile: try again")?;
    let of_tenant = change.state.corrected.range((tenant.clone(), AuditIndex(0), 0)..);
    let count = of_tenant.take_while(|((of, ..), _)| of == tenant).count();
    at_most(count + 1, limits::CORRECTIONS_PER_TENANT_MAX, "corrections in one tenant")?;
    let mut taken_back = Vec::new();
    for (position, (account, amount)) in charges.iter().enumerate() {
        ensure_positive(&format!("charges[{position}].amount"), *amount)?;
        let field = format!("charges[{position}].account");
        ensure(account.tenant == *tenant, &field, "is another tenant's")?;
        ensure(may_refund(change, account), &field, "counts a limit that only operators can refund")?;
        // Amounts that cost records leave out cannot be corrected by one either.
        let counts = matches!(
            limit_of_account(change.state, account).map(|limit| limit.measure),
            Some(Measure::Cost | Measure::Tokens)
        );
        let forgotten = !change.state.ledger.accounts.contains_key(account);
        ensure(counts || forgotten, &field, "counts neither money nor tokens")?;
        let named_before = charges.iter().take(position).any(|(other, _)| other == account);
        ensure(!named_before, &format!("charges[{position}].account"), "is named twice")?;
        // An account that was forgotten has nothing to give back.
        let back = change.state.refund_posted(account, *amount);
        if back > 0 {
            change.touch(account);
        }
        // The cost record states the refund even then, so that reports do not depend on when accounts are forgotten.
        let is_recorded = forgotten && change.state.feature_level() >= limits::release_24::GROWTH;
        let back = if is_recorded { *amount } else { back };
        if let Some(charge) = recorded_charge(change.state, account, -back) {
            taken_back.push(charge);
        }
    }
    change.put_corrected(tenant, *record);
    let report = Report::changed(None, None)
        .detail("record", record.index.0.to_string())
        .detail("reason", reason.as_str())
        .severity(Severity::Warning);
    // The first record has no part in its event, as before an event could have several records.
    let report = if record.part == 0 { report } else { report.detail("part", record.part.to_string()) };
    let report = taken_back.iter().fold(report, |report, charge| {
        report.detail(&format!("taken_back {}", charge.account), (-charge.amount).to_string())
    });
    change.put_cost(super::corrections::correction_record(
        change,
        tenant,
        0,
        Some(*record),
        None,
        taken_back,
    ));
    Ok(report)
}
