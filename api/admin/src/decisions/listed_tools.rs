//! Asks the upstreams without pins for their tools, which the state does not know. A tenant's own have none by default.

use futures_util::stream::{self, StreamExt as _};
use only1mcp_domain::model::Upstream;
use only1mcp_domain::query::holdings::Holdings;
use tokio::time::{Duration, Instant};

use super::question::AccessQuery;
use crate::call::AdminCall;
use crate::core::Core;
use crate::ports::View;

const TIMEOUT: Duration = Duration::from_secs(5);
pub(super) const CONCURRENCY: usize = 32;

#[derive(Default)]
pub(super) struct ToolListing {
    /// As `upstream__tool`.
    pub(super) tools: Vec<String>,
    /// The upstreams that gave no list.
    pub(super) failed: Vec<String>,
}

/// Only upstreams that the principal could list through the gateway are contacted. The past has no lists.
pub(super) async fn of_unpinned_upstreams(
    core: &Core,
    call: &AdminCall,
    view: &View,
    asked: &AccessQuery,
) -> ToolListing {
    let (state, is_elsewhere) = (&view.state, asked.tenant != asked.principal_tenant);
    let holdings = Holdings::of(state, &asked.principal_tenant, &asked.principal, view.now);
    let mut upstreams = view.policy.mcp_upstreams(&asked.tenant);
    // INVARIANT: P7
    let may_reach = !is_elsewhere || asked.principal_tenant.is_system();
    upstreams.retain(|upstream| {
        may_reach
            && asked.as_of.is_none()
            && !state.is_pinned(upstream)
            && holdings.sees_some_item_of(&upstream.id, is_elsewhere)
    });
    let deadline = call.deadline.min(Instant::now() + TIMEOUT);
    // A connection to each of hundreds of upstreams would take seconds for every page.
    let reuses_lists = upstreams.len() > CONCURRENCY;
    let lists: Vec<_> =
        upstreams.iter().map(|upstream| list(core, view, upstream, reuses_lists, deadline)).collect();
    let lists: Vec<_> = stream::iter(lists).buffered(CONCURRENCY).collect().await;
    let mut listed = ToolListing::default();
    for (upstream, names) in upstreams.iter().zip(lists) {
        match names {
            Some(names) => listed.tools.extend(names),
            None => listed.failed.push(upstream.id.to_string()),
        }
    }
    listed
}

/// Returns the exposed names of the upstream's tools. With `reuses_list`, the last list that this node saw is enough.
pub(super) async fn list(
    core: &Core,
    view: &View,
    upstream: &Upstream,
    reuses_list: bool,
    deadline: Instant,
) -> Option<Vec<String>> {
    if reuses_list
        && !upstream.is_personal()
        && let Some(names) = core.ports.host.known_tools(&upstream.tenant, &upstream.id)
    {
        return Some(names.to_vec());
    }
    // A trial starts the upstream's process, which only the tenant's own nodes may do. INVARIANT: P7
    let place = view.state.places().remove(&upstream.tenant).filter(|_| !upstream.tenant.is_system());
    if upstream.is_personal() || place.is_some_and(|place| !place.includes(core.ports.cluster.node())) {
        return None;
    }
    let with_secrets = core.upstream_with_values(&view.state, upstream)?;
    let names = core.ports.host.try_upstream(with_secrets, deadline).await.tools.ok()?;
    Some(names.iter().map(|name| format!("{}__{name}", upstream.id)).collect())
}
