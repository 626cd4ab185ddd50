//! Converts a cost record to its API message.

use only1mcp_domain::cost::{CostBasis, CostCharge, CostKind};
use only1mcp_domain::groups::{CallGroups, GroupResolver};
use only1mcp_domain::model::Measure;
use only1mcp_domain::money::{Overflow, PicoUsd};
use only1mcp_domain::price::CostClass;
use only1mcp_proto::admin as pb;
use only1mcp_totals::{Posting, request_type, session_key};

use super::source::TOO_LARGE;
use super::{id, session};
use crate::core::Core;
use crate::error::AdminError;

/// Converts a record that counts with `amount`, and adds the record that it corrects.
pub(crate) fn with_corrected(
    core: &Core,
    groups: &GroupResolver,
    posting: Posting<'_>,
    amount: PicoUsd,
) -> Result<pb::CostRecord, AdminError> {
    let mut message = to_wire(core, groups, posting, amount).map_err(|_| TOO_LARGE)?;
    posting.basis().code().clone_into(&mut message.basis);
    if let Some(original) = posting.original {
        let corrected = original
            .amount()
            .and_then(|cost| to_wire(core, groups, Posting { record: original, original: None }, cost));
        message.corrected = Some(Box::new(corrected.map_err(|_| TOO_LARGE)?));
    }
    Ok(message)
}

/// `amount` is the record's cost, see `CostRecord::amount`.
fn to_wire(
    core: &Core,
    groups: &GroupResolver,
    posting: Posting<'_>,
    amount: PicoUsd,
) -> Result<pb::CostRecord, Overflow> {
    let record = posting.record;
    let part = |class| posting.part(|meter| meter.class() == class).map(|part| part.to_string());
    let mut message = pb::CostRecord {
        id: id::of_record(record),
        tenant: record.tenant.to_string(),
        at_ms: record.log_time.0,
        audit_index: record.audit_index.0,
        kind: record.kind.text().to_owned(),
        node: record.node.0,
        call: record.call.as_ref().map(ToString::to_string).unwrap_or_default(),
        observed_at_ms: record.observed_at.0,
        token_cost: part(CostClass::Token)?,
        compute_cost: part(CostClass::Compute)?,
        network_cost: part(CostClass::Network)?,
        storage_cost: part(CostClass::Storage)?,
        cost: amount.to_string(),
        charges: record.charges.iter().map(charge).collect(),
        correction: record.correction().to_owned(),
        corrects: record.corrects.map(id::format).unwrap_or_default(),
        unpriced: record.kind == CostKind::Call && record.basis() == CostBasis::Unpriced,
        basis: record.basis().code().to_owned(),
        ..Default::default()
    };
    let Some(cost) = &record.cost else { return Ok(message) };
    message.caller_tenant = cost.caller_tenant.to_string();
    message.principal = cost.principal.to_string();
    message.project = cost.project.as_ref().map(ToString::to_string).unwrap_or_default();
    message.cost_center.clone_from(&cost.cost_center);
    message.team.clone_from(&cost.team);
    message.groups.extend(groups.ids(CallGroups::text(cost.groups.as_ref())).into_iter().map(str::to_owned));
    message.agent = cost.agent.as_ref().map(ToString::to_string).unwrap_or_default();
    message.agent_session = session_key(&record.tenant, cost);
    session::reveal(core, &record.tenant, &mut message.agent_session);
    message.run_chain = only1mcp_domain::model::run_chain(&cost.runs);
    message.service_tier.clone_from(&cost.service.tier);
    message.speed.clone_from(&cost.service.speed);
    message.geography.clone_from(&cost.service.geography);
    message.tool.clone_from(&cost.item);
    message.upstream = cost.upstream.to_string();
    message.provider.clone_from(&cost.provider);
    message.model.clone_from(&cost.model);
    message.model_answered.clone_from(&cost.model_answered);
    message.metering = cost.metering.as_ref().map(ToString::to_string).unwrap_or_default();
    let lines = cost.lines.iter().map(|line| pb::CostLine {
        meter: line.meter.code().to_owned(),
        units: line.units,
        cost: line.pico_usd.to_string(),
        price: line.price.as_ref().map(ToString::to_string).unwrap_or_default(),
        price_version: line.price_version,
        exchange_version: line.exchange_version,
    });
    message.lines = lines.collect();
    let discounts = cost.discounts.iter();
    let discounts =
        discounts.map(|(id, version)| pb::CostDiscount { discount: id.to_string(), version: *version });
    message.discounts = discounts.collect();
    message.tags.clone_from(&cost.tags);
    request_type(cost.kind).clone_into(&mut message.request_type);
    message.held = cost.held.to_string();
    message.at_hold = cost.at_hold;
    Ok(message)
}

fn charge(charge: &CostCharge) -> pb::PostedCharge {
    let amount = match charge.measure {
        Some(Measure::Cost) => PicoUsd(charge.amount).to_string(),
        _ => charge.amount.to_string(),
    };
    pb::PostedCharge {
        limit: charge.account.limit.to_string(),
        subject: charge.account.subject.to_string(),
        period_start_ms: charge.account.start.0,
        measure: charge.measure.map(|measure| measure.text().to_owned()).unwrap_or_default(),
        amount,
    }
}
