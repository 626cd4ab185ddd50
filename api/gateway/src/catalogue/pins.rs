//! Compares the lists of pinned upstreams with their pins, and reports differences to the cluster. Each session is judged by its
//! own list, so what one meets holds nothing back for another. INVARIANT: P7

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_domain::limits;
use only1mcp_domain::model::{Look, ObservedTool, SessionMode, ToolObservation, Upstream};
use tokio::time::{Duration, sleep, timeout};

use super::definition::{as_approved, seen};
use crate::call::GatewayCall;
use crate::catalogue::Catalogue;
use crate::config::ms;
use crate::protocol::{ClientCapabilities, ListKind, Listed, fetch};
use crate::upstream::{Connection, InitializeParams};

const TOOLS_PER_ENTRY: usize = limits::BATCH_BYTES_MAX / limits::TOOL_DEFINITION_BYTES_MAX;
/// The pause after a report that the cluster did not take.
const RETRY_AFTER: Duration = Duration::from_secs(30);

impl Catalogue {
    /// Whether the called tool waits for approval. Who may not call it learns that instead.
    pub(crate) async fn awaits_pin_approval(
        self: &Arc<Self>,
        call: &GatewayCall,
        upstream: &Arc<Upstream>,
    ) -> bool {
        let (item, name) = (&call.target.item, &call.target.own_name);
        let list = self.tools_for_call(&call.caller, call.session.as_ref(), upstream, item).await;
        list.iter().for_each(|list| self.review(upstream, list));
        let state = self.cluster.state();
        let waits = match list.iter().flat_map(|list| &list.items).find(|tool| tool.own_name == *name) {
            Some(tool) => as_approved(&state, upstream, tool).is_none(),
            None => {
                match state.tool_pin(&upstream.tenant, &upstream.id, name) {
                    Some(pin) => !pin.seen.is_empty(),
                    // An unlisted tool has no definition to approve, and without a list that is unknown. INVARIANT: P5
                    None => list.is_none() && state.tool_pin(&upstream.tenant, &upstream.id, "").is_some(),
                }
            }
        };
        waits && self.policy.may_call(&call.caller, item)
    }

    /// Reports in the background the tools that differ and are not known to. So each is one event until it is approved.
    pub(crate) fn review(self: &Arc<Self>, upstream: &Arc<Upstream>, list: &Arc<Listed>) {
        if list.is_reviewed.load(Ordering::Relaxed) {
            return;
        }
        let Ok(alone) = self.pool.upstream_state(upstream).reviewing.clone().try_lock_owned() else { return };
        let (catalogue, upstream, list) = (self.clone(), upstream.clone(), list.clone());
        self.lifecycle.tasks.spawn(self.lifecycle.stop.clone().run_until_cancelled_owned(async move {
            let state = catalogue.cluster.state();
            let pin = |tool: &str| state.tool_pin(&upstream.tenant, &upstream.id, tool);
            let is_reported = if pin("").is_some() {
                let unknown = list
                    .items
                    .iter()
                    .map(seen)
                    .filter(|tool| pin(&tool.name).is_none_or(|pin| pin.seen.is_empty()));
                catalogue.report(&upstream, Look::Later, unknown.collect()).await
            } else {
                catalogue.review_tools(&upstream, Some(list.clone())).await
            };
            if is_reported {
                list.is_reviewed.store(true, Ordering::Relaxed)
            } else {
                sleep(RETRY_AFTER).await
            }
            drop(alone);
        }));
    }

    /// Runs the first review of the upstreams that an upgrade has pinned, one at a time.
    pub(crate) fn pin_existing_upstreams(self: &Arc<Self>) {
        let catalogue = self.clone();
        self.lifecycle.tasks.spawn(self.lifecycle.stop.clone().run_until_cancelled_owned(async move {
            for upstream in catalogue.directory.upstreams(&only1mcp_domain::ids::TenantId::system()) {
                let state = catalogue.cluster.state();
                if state.is_pinned(&upstream) && state.tool_pin(&upstream.tenant, &upstream.id, "").is_none()
                {
                    catalogue.review_tools(&upstream, None).await;
                }
            }
        }));
    }

    /// Reports the tools of `list`, and those that only a client with all capabilities is offered.
    pub(crate) async fn review_tools(&self, upstream: &Arc<Upstream>, list: Option<Arc<Listed>>) -> bool {
        let list = match list {
            None => self.list_for(upstream, ClientCapabilities::default()).await,
            list => list,
        };
        let Some(list) = list else { return false };
        let is_shared = upstream.session_mode == SessionMode::SharedStateless;
        let more = if is_shared { None } else { self.list_for(upstream, ClientCapabilities::ALL).await };
        let is_first = self.cluster.state().tool_pin(&upstream.tenant, &upstream.id, "").is_none();
        let tools = more.iter().chain([&list]).flat_map(|list| &list.items).map(seen).collect();
        self.report(upstream, if is_first { Look::First } else { Look::Later }, tools).await
    }

    async fn list_for(
        &self,
        upstream: &Arc<Upstream>,
        capabilities: ClientCapabilities,
    ) -> Option<Arc<Listed>> {
        let initialize =
            InitializeParams { capabilities: capabilities.stated(), ..InitializeParams::plain(None) };
        let opened = Connection::open(
            self.pool.upstream_state(upstream),
            &self.pool.connector,
            &initialize,
            self.lifecycle.stop.child_token(),
        );
        let (connection, _unanswered) = opened.await.ok()?;
        timeout(ms(self.config.list_ms_max), fetch(&connection, ListKind::Tools, &self.config))
            .await
            .ok()?
            .ok()
    }

    /// Returns whether the cluster has them. Of two tools with one name the later counts.
    async fn report(&self, upstream: &Upstream, look: Look, tools: Vec<&ObservedTool>) -> bool {
        let state = self.cluster.state();
        let is_news = |tool: &&ObservedTool| match state.tool_pin(&upstream.tenant, &upstream.id, &tool.name)
        {
            _ if tool.name.is_empty() => false,
            Some(pin) => tool.definition != *if pin.seen.is_empty() { &pin.approved } else { &pin.seen },
            None => tool.name.len() <= limits::TOOL_NAME_BYTES_MAX && !tool.name.contains(char::is_control),
        };
        let by_name: BTreeMap<_, _> = tools.into_iter().map(|tool| (&tool.name, tool)).collect();
        let mut rest: Vec<ObservedTool> = by_name.into_values().filter(is_news).cloned().collect();
        let mut is_due = look == Look::First || !rest.is_empty();
        while is_due {
            let tools = rest.split_off(rest.len().saturating_sub(TOOLS_PER_ENTRY));
            is_due = !rest.is_empty();
            let look = if look == Look::First && is_due { Look::Begun } else { look };
            if !self
                .directory
                .record_tools(ToolObservation {
                    tenant: upstream.tenant.clone(),
                    upstream: upstream.id.clone(),
                    look,
                    tools,
                })
                .await
            {
                return false;
            }
        }
        true
    }
}
