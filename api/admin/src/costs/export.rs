//! Exports every cost record of a period as a stream that ends with their sum.

use std::sync::Arc;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::export_costs_response::{Footer, Header, Part};

use super::report::TOO_LARGE;
use super::scan::CostScan;
use super::{cost_record, period};
use crate::audit::read_record::record_cost_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::{ResponseSender, ResponseStream};
use crate::ports::View;

/// Messages that are buffered until the caller takes them.
const BUFFERED: usize = 64;

pub(crate) async fn export(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::ExportCostsRequest,
) -> Result<ResponseStream<pb::ExportCostsResponse>, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(&call, None, &tenant).await?;
    let from = TimestampMs(message.from_ms);
    let to = TimestampMs(if message.to_ms == 0 { u64::MAX } else { message.to_ms });
    period::check(from, to)?;
    let parameters = format!("from_ms={} to_ms={}", message.from_ms, message.to_ms);
    let read = core.long_reads.begin()?;
    record_cost_read(&core, &call, AuditReadKind::CostExport, &tenant, parameters, 0)?;
    Ok(read.stream(BUFFERED, |outlet| async move {
        send(&core, &call, &view, &tenant, (from, to), &outlet).await
    }))
}

async fn send(
    core: &Core,
    call: &AdminCall,
    view: &View,
    tenant: &TenantId,
    (from, to): (TimestampMs, TimestampMs),
    outlet: &ResponseSender<pb::ExportCostsResponse>,
) -> Result<(), AdminError> {
    let part = |part| pb::ExportCostsResponse { part: Some(part) };
    let header = Header {
        read: core.read_info(view),
        tenant: tenant.to_string(),
        from_ms: from.0,
        to_ms: to.0,
        provisional: period::is_provisional(view, to),
    };
    outlet.send(part(Part::Header(header))).await?;
    let mut scan = CostScan::new(core, view, tenant, from, to);
    let (mut records, mut sum) = (0, PicoUsd::ZERO);
    loop {
        let page = scan.page().await?;
        if page.is_empty() {
            break;
        }
        // The export stops when the caller loses permission to view costs.
        core.authorize(call, &core.ports.cluster.view(), tenant)?;
        for record in &page {
            let cost = record.amount().map_err(|_| TOO_LARGE)?;
            sum = sum.checked_add(cost).map_err(|_| TOO_LARGE)?;
            records += 1;
            let message = cost_record::to_wire(record, cost).map_err(|_| TOO_LARGE)?;
            outlet.send(part(Part::Record(message))).await?;
        }
    }
    outlet.send(part(Part::Footer(Footer { records, cost: sum.to_string() }))).await
}
