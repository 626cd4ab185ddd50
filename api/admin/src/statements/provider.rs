//! Streams a period's usage by provider and model, against which a bill is reconciled.

use std::sync::Arc;

use only1mcp_chargeback::usage_by_model;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_totals::CostHistory;
use pb::sum_provider_usage_response::Part;

use crate::audit::read_record::record_cost_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::costs::period;
use crate::costs::report::shares_to_wire;
use crate::costs::source::PortSource;
use crate::error::AdminError;
use crate::long_read::ResponseStream;

const BUFFERED: usize = 64;

pub(crate) async fn sum_usage(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::SumProviderUsageRequest,
) -> Result<ResponseStream<pb::SumProviderUsageResponse>, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let state = core.read(&call, None, &tenant).await?.state;
    if !state.tenants.contains_key(&tenant) {
        return Err(AdminError::not_found("tenant", tenant));
    }
    let (from, to) = (TimestampMs(message.from_ms), TimestampMs(message.to_ms));
    period::check(from, to)?;
    if from < state.costs_expired_before(&tenant) {
        return Err(AdminError::invalid("from_ms", "reaches back to cost records that have expired"));
    }
    let read = core.long_reads.begin()?;
    let parameters = format!("from_ms={} to_ms={} by=provider_usage", from.0, to.0);
    record_cost_read(&core, &call, AuditReadKind::CostReport, &tenant, parameters, 0)?;
    Ok(read.stream(BUFFERED, |outlet| async move {
        let response = |part| pb::SumProviderUsageResponse { part: Some(part) };
        let progress = |records| outlet.offer(response(Part::RecordsRead(records)));
        let source = PortSource { ports: &core.ports, deadline: None };
        let models =
            usage_by_model(&CostHistory::new(&source, &state, &tenant), (from, to), &progress).await?;
        core.authorize(&call, &core.ports.cluster.view(), &tenant)?;
        for ((provider, model), sums) in models {
            let usage = pb::ProviderUsage {
                provider,
                model,
                answered_models: sums.answered_models.into_iter().collect(),
                calls: sums.usage.calls,
                unpriced_calls: sums.usage.unpriced_calls,
                estimated_calls: sums.usage.estimated_calls,
                is_priced: !sums.usage.is_unpriced() || sums.cost.0 != 0,
                cost_usd: sums.cost.to_string(),
                search_cost_usd: sums.search_cost.to_string(),
                shares: shares_to_wire(&sums.shares),
            };
            outlet.send(response(Part::Usage(usage))).await?;
        }
        Ok(())
    }))
}
