//! Exports every cost record of a period as a stream that ends with their sum.

use std::sync::Arc;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::groups::GroupResolver;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_totals::{BasisSums, CostHistory, Posting};
use pb::export_costs_response::{Footer, Header, Part};

use super::report::shares_to_wire;
use super::scope::Scope;
use super::source::{PortSource, TOO_LARGE};
use super::{cost_record, period};
use crate::audit::read_record::record_cost_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::{ResponseSender, ResponseStream};
use crate::ports::View;

/// Messages that are buffered until the caller takes them: a whole page of records, so that many share one write.
const BUFFERED: usize = 512;

pub(crate) async fn export(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::ExportCostsRequest,
) -> Result<ResponseStream<pb::ExportCostsResponse>, AdminError> {
    let scope = Scope::new(&core, &call, &message.tenant, message.own, &message.filter)?;
    let view = core.view(&call, None).await?;
    scope.authorize(&core, &call, &view)?;
    scope.conditions()?;
    let from = TimestampMs(message.from_ms);
    let to = TimestampMs(if message.to_ms == 0 { u64::MAX } else { message.to_ms });
    period::check(from, to)?;
    let parameters = format!("from_ms={} to_ms={}{}", message.from_ms, message.to_ms, scope.text());
    let read = core.long_reads.begin()?;
    record_cost_read(&core, &call, AuditReadKind::CostExport, &scope.tenant, parameters, 0)?;
    Ok(read.stream(
        BUFFERED,
        |outlet| async move { send(&core, &call, &view, &scope, (from, to), &outlet).await },
    ))
}

async fn send(
    core: &Core,
    call: &AdminCall,
    view: &View,
    scope: &Scope,
    (from, to): (TimestampMs, TimestampMs),
    outlet: &ResponseSender<pb::ExportCostsResponse>,
) -> Result<(), AdminError> {
    let part = |part| pb::ExportCostsResponse { part: Some(part) };
    let (tenant, filter) = (&scope.tenant, scope.conditions()?);
    let source = PortSource { ports: &core.ports, deadline: None };
    let history = CostHistory::new(&source, &view.state, tenant);
    let header = Header {
        read: core.read_info(view),
        tenant: tenant.to_string(),
        from_ms: from.0,
        to_ms: to.0,
        provisional: period::is_provisional(view, to),
        expired_before_ms: history.expired_since(from).unwrap_or_default().0,
        supports_filter: true,
    };
    outlet.send(part(Part::Header(header))).await?;
    let billing_account = view.state.tenants.get(tenant).map_or("", |one| &one.value.billing_account.id);
    let start = from.max(scope.since(call, view));
    let (mut scan, groups) = (history.scan(start, to), GroupResolver::new(&view.state, tenant));
    let (mut records, mut sum, mut shares) = (0, PicoUsd::ZERO, BasisSums::default());
    while let Some(page) = scan.page().await? {
        // The export stops when the caller loses permission to view costs.
        scope.authorize(core, call, &core.ports.cluster.view())?;
        for record in &page {
            if !history.matches(record, &filter).await? {
                continue;
            }
            let cost = record.amount().map_err(|_| TOO_LARGE)?;
            sum = sum.checked_add(cost).map_err(|_| TOO_LARGE)?;
            records += 1;
            let original = history.original(record).await?;
            let posting = Posting { record, original: original.as_ref() };
            shares.add(&BasisSums::of(posting, cost, start)).map_err(|_| TOO_LARGE)?;
            let message = cost_record::with_corrected(core, &groups, posting, cost)?;
            let message = pb::CostRecord { billing_account: billing_account.to_owned(), ..message };
            outlet.send(part(Part::Record(message))).await?;
        }
    }
    outlet
        .send(part(Part::Footer(Footer { records, cost: sum.to_string(), shares: shares_to_wire(&shares) })))
        .await
}
