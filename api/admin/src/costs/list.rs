//! Lists the cost records behind a report. Records never change, so the page token needs only the next one's position.

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::groups::GroupResolver;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_tables::costs::ColumnLocator;
use only1mcp_totals::{CostHistory, Posting, Selection, first_position};

use super::scope::Scope;
use super::source::PortSource;
use super::{cost_record, page_token, period};
use crate::audit::read_record::record_cost_read;
use crate::budgets::accounts::optional_limit;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::page_size;

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListCostRecordsRequest,
) -> Result<pb::ListCostRecordsResponse, AdminError> {
    let scope = Scope::new(core, call, &message.tenant, message.own, &message.filter)?;
    let view = core.view(call, message.consistency).await?;
    scope.authorize(core, call, &view)?;
    let (start, to) = (first_position(TimestampMs(message.from_ms)), TimestampMs(message.to_ms));
    period::check(start.at, to)?;
    let from = match message.page_token.as_str() {
        "" => start,
        token => page_token::open(&view, token)
            .filter(|next| *next >= start)
            .ok_or(AdminError::PageTokenInvalid)?,
    };
    let (filter, limit) = (scope.conditions()?, optional_limit("limit", &message.limit)?);
    let selection = Selection { from, to, filter: &filter, limit, unpriced_only: message.unpriced_only };
    let size = page_size(message.page_size)?;
    let _walk = core.long_reads.begin()?;
    let source = PortSource { ports: &core.ports, deadline: Some(call.deadline) };
    let history = CostHistory::new(&source, &view.state, &scope.tenant).with_cache(&core.cost_reports);
    let history = history.since(scope.since(call, &view));
    let page = Box::pin(history.page_with(&selection, size, &mut ColumnLocator::new(&filter))).await?;
    // The caller may have lost the permission during a long read.
    scope.authorize(core, call, &core.ports.cluster.view())?;
    let text = format!("from_ms={} to_ms={} page_size={size}{}", from.at.0, to.0, scope.text());
    record_cost_read(core, call, AuditReadKind::CostExport, &scope.tenant, text, page.records.len() as u64)?;
    let groups = GroupResolver::new(&view.state, &scope.tenant);
    let mut records = Vec::with_capacity(page.records.len());
    for (record, amount) in &page.records {
        let original = history.original(record).await?;
        records.push(cost_record::with_corrected(
            core,
            &groups,
            Posting { record, original: original.as_ref() },
            *amount,
        )?);
    }
    let next_page_token = page.next.and_then(|next| page_token::seal(&view, next)).unwrap_or_default();
    Ok(pb::ListCostRecordsResponse { read: core.read_info(&view), records, next_page_token })
}
