//! Lists the tools and models that a hard limit refuses for lack of a price or a bound.

use futures_util::stream::{self, StreamExt as _};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{Measure, Upstream};
use only1mcp_enforcer::{Outlook, Preview};
use only1mcp_proto::admin as pb;
use tokio::time::{Duration, Instant};

use super::listed_tools;
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::outlook::{Reader, known_items, preview_of_records};
use crate::ports::View;

/// Of tools, and of models. The rest is counted.
const NAMED: u64 = 100;
const LIST_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListUnpricedItemsRequest,
) -> Result<pb::ListUnpricedItemsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let (preview, reader) = (preview_of_records(core, &view), Reader::of(core, call, &view, &tenant));
    let deadline = call.deadline.min(Instant::now() + LIST_TIMEOUT);
    let upstreams: Vec<_> =
        view.policy.upstreams(&tenant).into_iter().filter(|one| one.enabled).cloned().collect();
    let lists: Vec<_> =
        upstreams.iter().map(|upstream| items(core, &view, &tenant, upstream, deadline)).collect();
    let lists: Vec<_> = stream::iter(lists).buffered(listed_tools::CONCURRENCY).collect().await;
    let mut answer = pb::ListUnpricedItemsResponse { read: core.read_info(&view), ..Default::default() };
    let work = move |is_wanted: &dyn Fn() -> bool| {
        for (upstream, names) in upstreams.iter().zip(lists) {
            if !is_wanted() {
                return Err(AdminError::Overloaded);
            }
            if names.is_none() && unpriced(&preview, &tenant, &format!("{}__*", upstream.id)).is_some() {
                answer.upstreams_not_listed.push(upstream.id.to_string());
            }
            let model = upstream.is_model_provider();
            for name in names.into_iter().flatten() {
                let Some(outlook) = unpriced(&preview, &tenant, &name) else { continue };
                let count = if model { &mut answer.models } else { &mut answer.tools };
                *count += 1;
                if *count <= NAMED {
                    let outlook = Some(reader.to_wire(&name, &outlook));
                    answer.items.push(pb::list_unpriced_items_response::Item { name, model, outlook });
                }
            }
        }
        Ok(answer)
    };
    in_background(call, work).await
}

fn unpriced(preview: &Preview, tenant: &TenantId, item: &str) -> Option<Outlook> {
    let outlook = preview.of_item(tenant, item);
    let reason = outlook.refusal.as_ref().or(outlook.refusal_for_some.as_ref())?.reason;
    matches!(reason, Reason::NoPrice | Reason::NoBound).then_some(outlook)
}

/// An upstream is contacted only if its tools are not known, and a hard budget may cover them.
async fn items(
    core: &Core,
    view: &View,
    tenant: &TenantId,
    upstream: &Upstream,
    deadline: Instant,
) -> Option<Vec<String>> {
    if let Some(names) = known_items(core, view, upstream) {
        return Some(names);
    }
    let is_budgeted = view.state.budgets.iter().any(|((of, _), record)| {
        let budget = &record.value;
        of == tenant
            && budget.hard
            && budget.measure == Measure::Cost
            && budget.scope.upstream.as_ref().is_none_or(|id| *id == upstream.id)
    });
    if !is_budgeted || Instant::now() >= deadline {
        return None;
    }
    listed_tools::list(core, view, upstream, false, deadline).await
}
