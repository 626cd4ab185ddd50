//! Refunds what a cost record charged. The record is read here, because the state in memory holds no cost records.
//! `apply` ensures that each record is corrected once and that no account falls below zero.

use only1mcp_apply::ensure_cost_record_kept;
use only1mcp_domain::State;
use only1mcp_domain::command::{Command, CorrectCost};
use only1mcp_domain::cost::{AdjustmentKind, CorrectCosts, CostCharge, CostKind, CostRecord};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::outcome::Rejection;
use only1mcp_proto::admin as pb;
use only1mcp_repair::{Balance, Corrections, Difference};
use only1mcp_totals::CostHistory;
use pb::correct_cost_request::Refund;

use super::id;
use super::source::PortSource;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;

const NOTHING_CHARGED: &str = "charged no account: there is nothing to refund";

/// How many other corrections may come first.
const ATTEMPTS_MAX: usize = 256;

pub(crate) async fn correct(
    core: &Core,
    call: &AdminCall,
    mut message: pb::CorrectCostRequest,
) -> Result<pb::CorrectCostResponse, AdminError> {
    for _ in 1..ATTEMPTS_MAX {
        match Box::pin(attempt(core, call, message.clone())).await {
            Err(AdminError::Rejected(Rejection::RevisionMismatch { .. })) => {}
            result => return result,
        }
        // The rejection is remembered under its id. A repeated request derives the same ids, and so finds its outcome.
        if let Some(options) = message.options.as_mut().filter(|options| !options.command_id.is_empty()) {
            options.command_id = Sha3::digest(&options.command_id).0.split_at(16).0.to_vec().into();
        }
    }
    Box::pin(attempt(core, call, message)).await
}

async fn attempt(
    core: &Core,
    call: &AdminCall,
    message: pb::CorrectCostRequest,
) -> Result<pb::CorrectCostResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    // A caller who may not correct costs must learn nothing about the record.
    let view = core.read(call, None, &tenant).await?;
    let place = id::parse(&message.record);
    let place = place.ok_or_else(|| AdminError::invalid("record", "is not a valid cost record id"))?;
    ensure_cost_record_kept(&view.state, &tenant, place)?;
    let source = PortSource { ports: &core.ports, deadline: None };
    let history = CostHistory::new(&source, &view.state, &tenant);
    let found = history.find(place).await?;
    let record = found.ok_or_else(|| AdminError::not_found_in("cost record", (&tenant, &message.record)))?;
    let is_uncharged =
        record.usd_charges().next().is_none() && record.amount().is_ok_and(|amount| amount.0 > 0);
    // A tenant's refund leaves these charges as they are, so it cannot be stated by its charges either.
    let has_operator_limit = record.charges.iter().any(|charge| charge.account.limit.is_set_by_operators());
    if record.kind != CostKind::Correction
        && (is_uncharged || has_operator_limit || place.index < view.state.batch_corrected_before(&tenant))
    {
        let earlier = Box::pin(Corrections::read(&history, (place.at, place.at.plus_ms(1)))).await?;
        let command = refund_balance(core, &view.state, &record, &earlier, &message);
        let result = core.write(call, &message, tenant.clone(), |_, _| command).await?;
        return Ok(pb::CorrectCostResponse { result });
    }
    let charges = refund_by_account(&record, message.refund.as_ref())?;
    let command = Command::CorrectCost(Box::new(CorrectCost {
        tenant: tenant.clone(),
        record: place,
        charges,
        reason: message.reason.clone(),
    }));
    let result = core.write(call, &message, tenant, |_, _| Ok(command)).await?;
    Ok(pb::CorrectCostResponse { result })
}

/// Refunds a record whose charges do not say what it costs: it has none, or it may have been corrected in bulk.
fn refund_balance(
    core: &Core,
    state: &State,
    record: &CostRecord,
    earlier: &Corrections,
    message: &pb::CorrectCostRequest,
) -> Result<Command, AdminError> {
    let (before, posted) = &earlier.applied_to(record)?;
    if before.is_refunded {
        return Err(AdminError::invalid("record", "was corrected before"));
    }
    let after = &match &message.refund {
        None | Some(Refund::Full(false)) => return Err(AdminError::invalid("refund", "is missing")),
        Some(Refund::Full(true)) => Balance::refunded(),
        Some(Refund::Amount(text)) => {
            let amount = PicoUsd((before.amount.0 - partial_amount(text, before.amount.0)?).max(0));
            Balance { amount, ..before.clone() }
        }
    };
    let corrections = Difference { state, zones: &*core.ports.zones, record, posted, before, after }
        .corrections(AdjustmentKind::Refund);
    if corrections.is_empty() {
        return Err(AdminError::invalid("record", NOTHING_CHARGED));
    }
    let (tenant, reason) = (record.tenant.clone(), message.reason.clone());
    let if_revision = state.corrections_revision(&tenant);
    Ok(Command::CorrectCosts(Box::new(CorrectCosts { tenant, if_revision, corrections, reason })))
}

fn partial_amount(text: &str, charged: i128) -> Result<i128, AdminError> {
    let PicoUsd(requested) = PicoUsd::parse(text).map_err(|error| AdminError::invalid("amount", error))?;
    if requested <= 0 {
        return Err(AdminError::invalid("amount", "must be greater than zero"));
    }
    if requested > charged && charged > 0 {
        return Err(AdminError::invalid(
            "amount",
            format!("is more than the {} USD that it charged", PicoUsd(charged)),
        ));
    }
    Ok(requested)
}

/// Returns the amount to refund to each account.
/// Errors: the record charged nothing, or less than the refund asked for.
fn refund_by_account(
    record: &CostRecord,
    refund: Option<&Refund>,
) -> Result<Vec<(AccountKey, i128)>, AdminError> {
    if record.kind == CostKind::Correction {
        return Err(AdminError::invalid("record", "is itself a correction"));
    }
    let full = |charge: &CostCharge| (charge.account.clone(), charge.amount);
    let charges: Vec<_> = match refund {
        None | Some(Refund::Full(false)) => return Err(AdminError::invalid("refund", "is missing")),
        Some(Refund::Full(true)) => {
            record.charges.iter().filter(|charge| charge.amount > 0).map(full).collect()
        }
        Some(Refund::Amount(text)) => {
            let highest = record.usd_charges().map(|charge| charge.amount).max().unwrap_or_default();
            let requested = partial_amount(text, highest)?;
            let charges = record.usd_charges().filter(|charge| charge.amount > 0);
            charges.map(|charge| (charge.account.clone(), charge.amount.min(requested))).collect()
        }
    };
    if charges.is_empty() {
        return Err(AdminError::invalid("record", NOTHING_CHARGED));
    }
    Ok(charges)
}

#[cfg(test)]
pub(super) mod tests {
    use only1mcp_domain::ids::{AuditIndex, NodeId, TenantId};
    use only1mcp_domain::model::Measure;
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    fn record(kind: CostKind, charges: &[(&str, Option<Measure>, i128)]) -> CostRecord {
        let tenant = TenantId::new("acme").unwrap();
        let charge = |(limit, measure, amount): &(&str, Option<Measure>, i128)| CostCharge {
            account: AccountKey {
                tenant: tenant.clone(),
                limit: limit.parse().unwrap(),
                subject: "".into(),
                start: TimestampMs(0),
            },
            measure: *measure,
            amount: *amount,
        };
        CostRecord {
            tenant: tenant.clone(),
            log_time: TimestampMs(5),
            audit_index: AuditIndex(6),
            part: 0,
            kind,
            node: NodeId(1),
            call: None,
            observed_at: TimestampMs(5),
            cost: None,
            charges: charges.iter().map(charge).collect(),
            corrects: None,
            adjustment: None,
        }
    }

    fn try_refund(record: &CostRecord, refund: Refund) -> Result<Vec<(String, i128)>, String> {
        let charges = refund_by_account(record, Some(&refund)).map_err(|error| error.to_string())?;
        Ok(charges.into_iter().map(|(account, amount)| (account.limit.to_string(), amount)).collect())
    }

    #[test]
    fn refund_covers_every_charged_account() {
        let charges = [
            ("budget/a", Some(Measure::Cost), 500),
            ("tenant/cost", Some(Measure::Cost), 500),
            ("quota/tokens", Some(Measure::Tokens), 70),
            ("budget/gone", None, 9),
        ];
        let call = record(CostKind::Call, &charges);
        let full = try_refund(&call, Refund::Full(true)).unwrap();
        assert_eq!(full.iter().map(|(_, amount)| *amount).collect::<Vec<_>>(), [500, 500, 70, 9]);
        let part = try_refund(&call, Refund::Amount("0.0000000001".into())).unwrap();
        assert_eq!(part, [("budget/a".to_owned(), 100), ("tenant/cost".to_owned(), 100)]);
        assert!(try_refund(&call, Refund::Amount("0.0000000005".into())).is_ok());
    }

    #[test]
    fn invalid_refund_names_the_wrong_field() {
        let call = record(CostKind::Call, &[("budget/a", Some(Measure::Cost), 500)]);
        for bad in ["", "0", "-1", "NaN", "1e3", "0.0000000000001", "0.000000000501"] {
            let error = try_refund(&call, Refund::Amount(bad.into())).unwrap_err();
            assert!(error.starts_with("amount: "), "{bad}: {error}");
        }
        assert!(try_refund(&call, Refund::Full(false)).unwrap_err().starts_with("refund: "));
        assert!(refund_by_account(&call, None).is_err());
        let correction = record(CostKind::Correction, &[("budget/a", Some(Measure::Cost), -500)]);
        assert!(try_refund(&correction, Refund::Full(true)).unwrap_err().starts_with("record: "));
        let free = record(CostKind::Call, &[]);
        for refund in [Refund::Full(true), Refund::Amount("1".into())] {
            assert!(try_refund(&free, refund).unwrap_err().starts_with("record: "));
        }
    }
}
