//! Reports to the cluster what the tools, prompts and instructions of pinned upstreams have become.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Look, ObservedTool, PinKind, SessionMode, ToolObservation, Upstream};
use only1mcp_mcp_protocol::json::Message;
use only1mcp_mcp_protocol::{ClientCapabilities, ListKind, Listed};
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_upstreams::{Connection, InitializeParams, fetch};
use tokio::sync::mpsc::Receiver;
use tokio::time::{Duration, sleep, timeout};

use super::definition::{seen, seen_instructions};
use super::pins::usable;
use crate::catalog::Catalog;

const TOOLS_PER_ENTRY: usize = limits::BATCH_BYTES_MAX / limits::TOOL_DEFINITION_BYTES_MAX;
/// The pause after a report that the cluster did not take.
const RETRY_AFTER: Duration = Duration::from_secs(30);

impl Catalog {
    /// Reports in the background the items that differ and are not known to. So each is one event until it is approved.
    pub(super) fn review(self: &Arc<Self>, upstream: &Arc<Upstream>, kind: ListKind, list: &Arc<Listed>) {
        let Some(pin_kind) = kind.pin_kind().filter(|_| !list.is_reviewed.load(Ordering::Relaxed)) else {
            return;
        };
        let Some(turn) = self.pool.upstream_state(upstream).begin_review(pin_kind) else { return };
        let (catalog, upstream, list) = (self.clone(), upstream.clone(), list.clone());
        self.lifecycle.tasks.spawn(self.lifecycle.stop.clone().run_until_cancelled_owned(async move {
            let is_reported = if catalog.look(&upstream, pin_kind) == Look::Later {
                let all = list.items.iter().map(|item| seen(pin_kind, item));
                let unknown = all.filter(|one| !catalog.is_pending(&upstream, pin_kind, one)).collect();
                catalog.report(&upstream, pin_kind, unknown).await
            } else {
                catalog.review_list(&upstream, kind, list.clone()).await
            };
            if is_reported {
                list.is_reviewed.store(true, Ordering::Relaxed)
            } else {
                sleep(RETRY_AFTER).await
            }
            drop(turn);
        }));
    }

    /// The same for instructions. `seen` is `None` if the upstream has none.
    pub(super) fn review_instructions(
        self: &Arc<Self>,
        upstream: &Arc<Upstream>,
        seen: Option<&ObservedTool>,
    ) {
        const KIND: PinKind = PinKind::Instructions;
        let seen =
            seen.filter(|seen| !self.is_pending(upstream, KIND, seen) && self.is_news(upstream, KIND, seen));
        if seen.is_none() && self.look(upstream, KIND) == Look::Later {
            return;
        }
        let Some(turn) = self.pool.upstream_state(upstream).begin_review(KIND) else { return };
        let (catalog, upstream, seen) = (self.clone(), upstream.clone(), seen.cloned());
        self.lifecycle.tasks.spawn(self.lifecycle.stop.clone().run_until_cancelled_owned(async move {
            if !catalog.report(&upstream, KIND, seen.iter().collect()).await {
                sleep(RETRY_AFTER).await;
            }
            drop(turn);
        }));
    }

    /// Runs the first review of what an upgrade has pinned, one upstream at a time.
    pub(crate) fn pin_existing_upstreams(self: &Arc<Self>) {
        let catalog = self.clone();
        self.lifecycle.tasks.spawn(self.lifecycle.stop.clone().run_until_cancelled_owned(async move {
            for upstream in catalog.directory.upstreams(&TenantId::system()) {
                let is_due = |kind: &PinKind| {
                    catalog.cluster.state().pins_kind(&upstream, *kind)
                        && catalog.look(&upstream, *kind) == Look::First
                };
                if PinKind::ALL.iter().any(is_due)
                    && let Some((connection, _unanswered)) =
                        catalog.connect_as(&upstream, ClientCapabilities::default()).await
                {
                    Box::pin(catalog.review_upstream(&connection)).await;
                }
            }
        }));
    }

    /// Reports everything that is pinned of the upstream, as it is on this connection.
    pub(crate) async fn review_upstream(&self, connection: &Connection) {
        let upstream = &connection.upstream;
        let is_pinned = |kind| self.cluster.state().pins_kind(upstream, kind);
        if is_pinned(PinKind::Tool)
            && let Some(tools) = self.list_on(connection, ListKind::Tools).await
        {
            self.review_list(upstream, ListKind::Tools, tools).await;
        }
        if is_pinned(PinKind::Instructions) {
            let seen = connection.known.instructions().as_deref().and_then(usable).map(seen_instructions);
            self.report(upstream, PinKind::Instructions, seen.iter().collect()).await;
        }
        if !is_pinned(PinKind::Prompt) {
            return;
        }
        if !connection.offers(ListKind::Prompts) {
            self.report(upstream, PinKind::Prompt, Vec::new()).await;
        } else if let Some(prompts) = self.list_on(connection, ListKind::Prompts).await {
            self.review_list(upstream, ListKind::Prompts, prompts).await;
        }
    }

    /// Reports the items of `list`, and those that only a client with all capabilities is offered.
    async fn review_list(&self, upstream: &Arc<Upstream>, kind: ListKind, list: Arc<Listed>) -> bool {
        let Some(pin_kind) = kind.pin_kind() else { return true };
        // That takes another connection, and often a process. Few servers have such prompts.
        let asks_again = upstream.session_mode != SessionMode::SharedStateless
            && (pin_kind == PinKind::Tool || self.look(upstream, pin_kind) == Look::First);
        let capable =
            if asks_again { self.connect_as(upstream, ClientCapabilities::ALL).await } else { None };
        let more = match capable {
            Some((connection, _unanswered)) => self.list_on(&connection, kind).await,
            None => None,
        };
        let items = more.iter().chain([&list]).flat_map(|list| &list.items);
        let observed = items.map(|item| seen(pin_kind, item)).collect();
        self.report(upstream, pin_kind, observed).await
    }

    async fn connect_as(
        &self,
        upstream: &Arc<Upstream>,
        capabilities: ClientCapabilities,
    ) -> Option<(Arc<Connection>, Receiver<Message>)> {
        let initialize =
            InitializeParams { capabilities: capabilities.stated(), ..InitializeParams::plain(None) };
        let opened = Connection::open(
            self.pool.upstream_state(upstream),
            &self.pool.connector,
            &initialize,
            self.lifecycle.stop.child_token(),
        );
        opened.await.ok()
    }

    async fn list_on(&self, connection: &Connection, kind: ListKind) -> Option<Arc<Listed>> {
        timeout(ms(self.config.list_ms_max), fetch(connection, kind, &self.config)).await.ok()?.ok()
    }

    /// Whether the next report of this kind is the upstream's first.
    fn look(&self, upstream: &Upstream, kind: PinKind) -> Look {
        let is_first = self.cluster.state().pin(&upstream.tenant, &upstream.id, kind, "").is_none();
        if is_first { Look::First } else { Look::Later }
    }

    /// Whether some change of the item waits for approval already.
    fn is_pending(&self, upstream: &Upstream, kind: PinKind, seen: &ObservedTool) -> bool {
        let state = self.cluster.state();
        state.pin(&upstream.tenant, &upstream.id, kind, &seen.name).is_some_and(|pin| !pin.seen.is_empty())
    }

    fn is_news(&self, upstream: &Upstream, kind: PinKind, seen: &ObservedTool) -> bool {
        let state = self.cluster.state();
        match state.pin(&upstream.tenant, &upstream.id, kind, &seen.name) {
            _ if seen.name.is_empty() => false,
            Some(pin) => seen.definition != *if pin.seen.is_empty() { &pin.approved } else { &pin.seen },
            None => seen.name.len() <= limits::TOOL_NAME_BYTES_MAX && !seen.name.contains(char::is_control),
        }
    }

    /// Returns whether the cluster has them. Of two items with one name the later counts.
    async fn report(&self, upstream: &Upstream, kind: PinKind, items: Vec<&ObservedTool>) -> bool {
        let look = self.look(upstream, kind);
        let by_name: BTreeMap<_, _> = items.into_iter().map(|item| (&item.name, item)).collect();
        let mut rest: Vec<ObservedTool> =
            by_name.into_values().filter(|item| self.is_news(upstream, kind, item)).cloned().collect();
        let mut is_due = look == Look::First || !rest.is_empty();
        while is_due {
            let tools = rest.split_off(rest.len().saturating_sub(TOOLS_PER_ENTRY));
            is_due = !rest.is_empty();
            let look = if look == Look::First && is_due { Look::Begun } else { look };
            let (tenant, upstream) = (upstream.tenant.clone(), upstream.id.clone());
            if !self.directory.record_tools(ToolObservation { tenant, upstream, kind, look, tools }).await {
                return false;
            }
        }
        true
    }
}
