//! P1 to P4 for model calls: compares the chain and the cost records with what the provider and the agents saw.
//! That each call has one admission and one end is checked in `calls.rs`.
//!
//! Source: DESIGN, "The promises", and "Model calls".

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::cost::{Cost, CostBasis, CostRecord};
use only1mcp_domain::ids::NodeId;
use serde_json::{Value, json};

use super::Final;
use crate::models::log::{Bill, ModelLog, Tokens};
use crate::models::records::{BACKUP, item};
use crate::node::SYNC_MS_MAX;
use crate::oracle::Oracle;
use crate::registrar::STALENESS_MS_MAX;
use crate::shared::{Shared, locked};

/// The least share of the budget that pays for real usage, apart from what crashes cost.
const USED_PERCENT_MIN: i128 = 95;

/// How old a call's last durable checkpoint can be: the longest interval, a pause between writes, and the write.
const CHECKPOINT_AGE_MS_MAX: u64 = 600 + SYNC_MS_MAX;
/// What a crash can charge for a request's other fields, or for one that was not sent yet. Units: pico-USD.
const ESTIMATED_INPUT_MAX: i128 = 2_000_000_000;

/// An admitted call of a model.
struct Call<'a> {
    index: u64,
    admission: &'a AuditEvent,
    outcome: &'a str,
    costs: Vec<&'a CostRecord>,
    bills: Vec<&'a Bill>,
}

impl Call<'_> {
    fn billed(&self) -> i128 {
        self.bills.iter().map(|bill| bill.amount()).sum()
    }

    fn charged(&self) -> i128 {
        self.costs.iter().map(|record| charged(record)).sum()
    }
}

pub fn is_model(admission: &AuditEvent) -> bool {
    admission.resource.kind == "model"
}

pub(crate) fn check(shared: &Shared, end: &Final, costs: &[CostRecord], oracle: &mut Oracle) {
    let log = locked(&shared.models);
    let calls = calls(end, costs, &log);
    shared.check("P3 provider requests", check_recorded(&calls, &log));
    shared.check("P2 model answers", check_sealed(&calls, end, &log));
    shared.check("P4 model calls", check_revoked(&log));
    shared.check("P1 model charges", calls.iter().try_for_each(|call| check_charge(call, &log, oracle)));

    let billed: i128 = log.bills.iter().map(Bill::amount).sum();
    let models: i128 = calls.iter().map(Call::charged).sum();
    let tools = costs.iter().filter(|record| record.call.is_some()).map(charged).sum::<i128>() - models;
    let totals =
        format!("the provider billed {billed} (charged: {models}) and tools cost {tools}, of {}", log.limit);
    shared.trace.line("--", &totals);
    // A node whose journal is torn forfeits its allowance.
    let forfeited: i128 = costs.iter().filter(|record| record.call.is_none()).map(charged).sum();
    let crashed = calls.iter().filter(|call| call.outcome == "unknown");
    let errors = crashed.map(|call| call.charged() - call.billed());
    let overcharged: i128 = errors.clone().filter(|error| *error > 0).sum();
    let undercharged: i128 = errors.filter(|error| *error < 0).map(i128::abs).sum();
    if billed + tools > log.limit + undercharged {
        shared.violated("P1 provider's bill", totals);
    } else if (billed + tools) * 100 < (log.limit - forfeited - overcharged) * USED_PERCENT_MIN || tools == 0
    {
        shared.violated("P1 liveness", totals);
    }
}

fn calls<'a>(end: &'a Final, costs: &'a [CostRecord], log: &'a ModelLog) -> Vec<Call<'a>> {
    let ends = end.events.iter().filter(|event| event.kind == EventKind::DataAccess);
    let outcomes: BTreeMap<_, _> = ends.map(|event| (event.call, event.reason.as_str())).collect();
    let mut calls = Vec::new();
    for (admission, index) in end.events.iter().zip(1..) {
        if admission.kind == EventKind::AccessGranted && is_model(admission) {
            let of_request = log.bills.iter().filter(|bill| bill.request == admission.request_id);
            calls.push(Call {
                index,
                admission,
                outcome: outcomes.get(&admission.call).copied().unwrap_or_default(),
                costs: costs.iter().filter(|record| record.call == admission.call).collect(),
                bills: of_request.filter(|bill| item(&bill.provider) == admission.resource.id).collect(),
            });
        }
    }
    calls
}

/// Returns what a record posts to the budget.
fn charged(record: &CostRecord) -> i128 {
    let charges = record.charges.iter();
    let charges = charges.filter(|charge| charge.account.to_string().contains(crate::fixtures::COST_TOTAL));
    charges.map(|charge| charge.amount).sum()
}

/// Each request at a provider has an admission of its own, which `before_dispatch` commits first.
fn check_recorded(calls: &[Call<'_>], log: &ModelLog) -> Result<(), String> {
    let mut recorded = BTreeSet::new();
    for call in calls {
        for bill in &call.bills {
            if !recorded.insert((&bill.request, &bill.provider)) {
                return Err(format!("{bill:?} was sent or admitted twice"));
            }
            if log.commits_before_dispatch && call.index > bill.arrived.committed {
                return Err(format!("{bill:?} arrived before its admission {} was committed", call.index));
            }
        }
    }
    match log.bills.iter().find(|bill| !recorded.contains(&(&bill.request, &bill.provider))) {
        Some(bill) => Err(format!("{bill:?} has no admission")),
        None => Ok(()),
    }
}

/// A response begins after its admission is committed, and its receipt names that event. No fallback follows it.
fn check_sealed(calls: &[Call<'_>], end: &Final, log: &ModelLog) -> Result<(), String> {
    for (id, sent) in &log.requests {
        let Some((at, receipt)) = &sent.answered else { continue };
        let last = calls.iter().rfind(|call| call.admission.request_id == *id);
        let Some(call) = last.filter(|call| call.index <= at.committed) else {
            return Err(format!("{id} was answered at {at:?}, before its admission was committed"));
        };
        let position = usize::try_from(call.index - 1).unwrap_or(usize::MAX);
        let event = end.chains.get(&NodeId(1)).and_then(|chain| chain.get(position));
        let hash: Value = json!(event.map(|event| event.hash.to_hex()));
        if receipt.get("audit_index") != Some(&json!(call.index)) || receipt.get("event_hash") != Some(&hash)
        {
            return Err(format!("{id} was admitted in event {}, but its receipt is {receipt}", call.index));
        }
    }
    Ok(())
}

fn check_revoked(log: &ModelLog) -> Result<(), String> {
    for (id, sent) in &log.requests {
        let Some(revoked_ms) = log.revoked_ms.get(sent.principal).copied() else { continue };
        let bound_ms = revoked_ms + STALENESS_MS_MAX;
        // Between its decision and its dispatch, a call waits for the journal.
        let is_late = |bill: &Bill| bill.request == *id && bill.arrived.ms > bound_ms + SYNC_MS_MAX;
        let problem = if sent.at_ms > revoked_ms && sent.answered.is_some() {
            "began later and was answered"
        } else if sent.texts.last().is_some_and(|(ms, _)| *ms > bound_ms) {
            "received text beyond the bound"
        } else if log.bills.iter().any(is_late) {
            "reached a provider beyond the bound"
        } else {
            continue;
        };
        return Err(format!("{} was revoked at {revoked_ms} ms, but {id} {problem}", sent.principal));
    }
    Ok(())
}

/// Returns the price of the text that the agent had received in time for a checkpoint.
fn received_early(call: &Call<'_>, log: &ModelLog) -> Option<i128> {
    let (bill, texts) = (*call.bills.first()?, &log.requests.get(&call.admission.request_id)?.texts);
    let last_ms = texts.last()?.0;
    let output =
        texts.iter().filter(|(ms, _)| ms + CHECKPOINT_AGE_MS_MAX <= last_ms).map(|(_, tokens)| tokens).sum();
    Some(Bill { tokens: Tokens { output, ..Tokens::default() }, ..bill.clone() }.amount())
}

/// A call is charged its bill. If its usage was lost, it is marked and charged no less, or after a crash within a factor
/// of two of what its node had seen. Its hold covers all of these.
fn check_charge(call: &Call<'_>, log: &ModelLog, oracle: &mut Oracle) -> Result<(), String> {
    let Call { admission, outcome, costs, .. } = call;
    let name = format!("{} at {} ({outcome})", admission.request_id, admission.resource.id);
    let billed = call.billed();
    let (cost, amount): (&Cost, i128) = match costs.as_slice() {
        [] if billed == 0 => return Ok(()),
        [record] => (record.cost.as_deref().ok_or_else(|| format!("{name} has no cost"))?, charged(record)),
        _ => return Err(format!("{name} has {} cost records", costs.len())),
    };
    let (basis, held) = (cost.basis(), cost.held.0);
    let (is_right, kind) = match (basis, *outcome) {
        (CostBasis::Estimated | CostBasis::Reported, "unknown") => {
            let least = received_early(call, log).unwrap_or(0) / 2;
            ((least..=2 * billed + ESTIMATED_INPUT_MAX).contains(&amount), "crashed call estimated")
        }
        (CostBasis::Estimated, "cancelled") => (amount >= billed, "abandoned call estimated"),
        (CostBasis::Reported, "withheld") => (amount == billed, "withheld answer charged exactly"),
        (CostBasis::Reported, _) => (amount == billed, "usage reported"),
        (_, "success") | (CostBasis::Unpriced, _) => (false, "usage not read"),
        (CostBasis::Estimated, _) => (amount >= billed, "usage estimated"),
        (CostBasis::Hold, _) => (amount >= billed, "hold charged"),
    };
    if !is_right || amount > held {
        return Err(format!(
            "{name} held {held}, was billed {billed}, and was charged {amount} as {basis:?}"
        ));
    }
    if billed > 0 {
        oracle.count_coincidence(kind);
        if admission.resource.id == item(BACKUP) {
            oracle.count_coincidence("fallback billed");
        }
    }
    Ok(())
}
