//! Posts batches of corrections. The state does not grow with them: the proposer reads a record's earlier corrections
//! from the cost records, and one revision for each tenant proves that it has missed none.
//! INVARIANT: P1 (nothing is refunded twice, and no account goes below zero)

use only1mcp_domain::audit::Severity;
use only1mcp_domain::cost::{
    Adjustment, AdjustmentKind, ChargeChange, CorrectCosts, Correction, CostCharge, CostKind, CostPosition,
    CostRecord,
};
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::ledger::limit_of_account;
use only1mcp_domain::limits;
use only1mcp_domain::model::Measure;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::price::Meter;
use only1mcp_domain::query::costs::ALL_EARLIER;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::cost_retention::ensure_cost_record_kept;
use crate::kinds::tenant::ensure_open;
use crate::operator_limits::may_refund;
use crate::validate::{Check, ensure, invalid, list_of, stated_reason, text};

/// Invalidates all corrections that were computed before this entry.
pub(super) fn advance_revision(change: &mut Change<'_>, tenant: &TenantId) {
    let before = change.state.batch_corrected_before(tenant);
    if before.0 > 0 {
        change.remove_corrected(&(tenant.clone(), before, ALL_EARLIER));
    }
    let mark = CostPosition { at: change.now(), index: change.next_audit_index(), part: ALL_EARLIER };
    change.put_corrected(tenant, mark);
}

pub(super) fn post(change: &mut Change<'_>, batch: &CorrectCosts) -> Result<Report, Rejection> {
    check(change.state, batch)?;
    let (mut sum, mut beyond_limits) = (PicoUsd::ZERO, 0_u64);
    for (part, Correction { record, adjustment, charges }) in (0..).zip(&batch.corrections) {
        sum = sum.checked_add(adjustment.amount).map_err(|_| invalid("corrections", "add up to too much"))?;
        let charges: Vec<CostCharge> = charges.iter().filter_map(|one| post_charge(change, one)).collect();
        beyond_limits += u64::from(charges.iter().any(|charge| passes_hard_limit(change.state, charge)));
        let adjustment = Some(adjustment.clone());
        change.put_cost(correction_record(change, &batch.tenant, part, Some(*record), adjustment, charges));
    }
    advance_revision(change, &batch.tenant);
    let mut report = Report::changed(None, None).severity(Severity::Warning);
    if let (Some(first), Some(last)) = (batch.corrections.first(), batch.corrections.last()) {
        report = report
            .detail("record", first.record.index.0.to_string())
            .detail("last_record", last.record.index.0.to_string())
            .detail("correction", first.adjustment.action.code());
    }
    Ok(report
        .detail("reason", batch.reason.as_str())
        .detail("corrections", batch.corrections.len().to_string())
        .detail("amount_usd", sum.to_string())
        .detail("beyond_hard_limits", beyond_limits.to_string()))
}

fn check(state: &State, CorrectCosts { tenant, if_revision, corrections, reason }: &CorrectCosts) -> Check {
    let is_supported = state.feature_level() >= limits::release_35::COST_BASIS;
    ensure(is_supported, "feature_level", "is below 30, which corrections in bulk need")?;
    ensure_open(state, tenant)?;
    stated_reason(state, reason, limits::DESCRIPTION_BYTES_MAX)?;
    let found = state.corrections_revision(tenant);
    if found != *if_revision {
        return Err(Rejection::RevisionMismatch { expected: *if_revision, found });
    }
    let is_counting = state.counting_budgets().any(|budget| budget.tenant == *tenant);
    ensure(!is_counting, "tenant", "has a budget that is still counting earlier usage: try again shortly")?;
    ensure(!corrections.is_empty(), "corrections", "is empty")?;
    list_of("corrections", corrections.len(), limits::CORRECTIONS_PER_ENTRY_MAX)?;
    let closed_until = state.months_closed_until(tenant);
    corrections.iter().try_for_each(|Correction { record, adjustment, charges }| {
        ensure_cost_record_kept(state, tenant, *record)?;
        ensure(adjustment.action != AdjustmentKind::OpeningBalance, "action", "corrects no record")?;
        let lines_max = Meter::count_max(adjustment.lines.iter().map(|line| line.meter));
        list_of("lines", adjustment.lines.len(), lines_max)?;
        let fits =
            |(provider, model): &(String, String)| provider.len().max(model.len()) <= limits::NAME_BYTES_MAX;
        ensure(adjustment.model.as_ref().is_none_or(fits), "model", "is too long")?;
        let is_older = adjustment.owner.is_none()
            && adjustment.parts.is_empty()
            && adjustment.action != AdjustmentKind::Reassign;
        ensure(is_older || state.feature_level() >= limits::RELEASE_36, "action", "needs feature level 36")?;
        if adjustment.action == AdjustmentKind::FirstPrice {
            ensure(
                state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS,
                "action",
                "needs feature level 37",
            )?;
            ensure(closed_until.is_none_or(|end| record.at >= end), "record", "is in a closed month")?;
        }
        let meters = adjustment.parts.iter().map(|part| part.meter).chain([Meter::Search]);
        list_of("parts", adjustment.parts.len(), 2 * Meter::count_max(meters))?;
        for label in adjustment.owner.iter().flat_map(|(cost_center, team)| [cost_center, team]) {
            text("owner", label, limits::LABEL_BYTES_MAX)?;
        }
        list_of("discounts", adjustment.discounts.len(), 3)?;
        list_of("charges", charges.len(), limits::COST_CHARGES_MAX)?;
        ensure(
            charges.iter().all(|one| one.charge.account.tenant == *tenant),
            "account",
            "is another tenant's",
        )
    })
}

/// Returns the charge for the cost record. It is stated even if the account is forgotten, so that reports do not depend
/// on when that happens.
fn post_charge(change: &mut Change<'_>, ChargeChange { charge, end }: &ChargeChange) -> Option<CostCharge> {
    // A budget with another measure may have taken over the id.
    let measure = limit_of_account(change.state, &charge.account).map(|limit| limit.measure);
    if measure
        .is_some_and(|measure| measure == Measure::Calls || charge.measure.is_some_and(|was| was != measure))
        || (charge.amount < 0 && !may_refund(change, &charge.account))
    {
        return None;
    }
    let posted = change.state.adjust_posted(&charge.account, *end, charge.amount);
    if posted.is_some() {
        change.touch(&charge.account);
    }
    Some(CostCharge { amount: posted.unwrap_or(charge.amount), ..charge.clone() })
        .filter(|charge| charge.amount != 0)
}

fn passes_hard_limit(state: &State, charge: &CostCharge) -> bool {
    let found = state.ledger.accounts.get(&charge.account).zip(limit_of_account(state, &charge.account));
    charge.amount > 0 && found.is_some_and(|(account, limit)| limit.hard && account.posted > limit.amount)
}

/// Returns a correction that belongs to the command's own event, which must be appended next.
pub(super) fn correction_record(
    change: &Change<'_>,
    tenant: &TenantId,
    part: u32,
    corrects: Option<CostPosition>,
    adjustment: Option<Adjustment>,
    charges: Vec<CostCharge>,
) -> CostRecord {
    CostRecord {
        tenant: tenant.clone(),
        log_time: change.now(),
        audit_index: change.next_audit_index(),
        part,
        kind: CostKind::Correction,
        node: NodeId(0),
        call: None,
        observed_at: change.entry.observed_at,
        cost: None,
        charges,
        corrects,
        adjustment: adjustment.map(Box::new),
    }
}
