//! `GetProcessingRecord` and `GetImpactInput`.

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::PAGE_ROWS_MAX;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_privacy::report::{self, IMPACT_DAYS, Inventory};
use only1mcp_proto::admin as pb;

use crate::audit::read_record::record_read;
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::upstreams::visible_upstreams;
use crate::{controls, traffic};

pub(crate) async fn processing_record(
    core: &Core,
    call: &AdminCall,
    message: pb::GetProcessingRecordRequest,
) -> Result<pb::GetPrivacyReportResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    build(core, call, (view, tenant), "record of processing", report::processing_record).await
}

pub(crate) async fn impact_input(
    core: &Core,
    call: &AdminCall,
    message: pb::GetImpactInputRequest,
) -> Result<pb::GetPrivacyReportResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let request = pb::SummarizeCallsRequest {
        consistency: message.consistency,
        tenant: message.tenant,
        days: IMPACT_DAYS,
        zone: String::new(),
        top_max: u32::try_from(PAGE_ROWS_MAX).unwrap_or(u32::MAX),
    };
    let calls = Box::pin(traffic::report::summarize(core, call, request)).await?;
    let make = move |inventory: &Inventory<'_>| report::impact_input(inventory, &calls);
    build(core, call, (view, tenant), "impact assessment input", make).await
}

/// `name` describes the report in the event that records the read.
async fn build(
    core: &Core,
    call: &AdminCall,
    (view, tenant): (View, TenantId),
    name: &str,
    make: impl FnOnce(&Inventory<'_>) -> pb::PrivacyReport + Send + 'static,
) -> Result<pb::GetPrivacyReportResponse, AdminError> {
    let checks = Box::pin(controls::status::report(core, &view, &tenant, "gdpr")).await?.checks;
    record_read(core, call, AuditReadKind::Query, (tenant.clone(), false), name.to_owned(), 0)?;
    let read = core.read_info(&view);
    let work = move |_: &dyn Fn() -> bool| {
        let visible = visible_upstreams(&view.state, &tenant)?;
        let upstreams = of_tenant(&visible, &tenant).collect();
        let inventory =
            Inventory { state: &view.state, tenant: &tenant, now: view.now, upstreams, checks: &checks };
        Ok(make(&inventory))
    };
    Ok(pb::GetPrivacyReportResponse { read, report: Some(in_background(call, work).await?) })
}
