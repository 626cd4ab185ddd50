//! Messages between nodes about sessions: their copies, and who has one. Both travel as forwarded requests with methods
//! that no client's request is forwarded with.

use std::collections::HashMap;
use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_domain::ids::{Digest, McpSessionId, NodeId, TenantId};
use only1mcp_mcp_protocol::expose_uri;
use only1mcp_mcp_protocol::json::string_of;
use only1mcp_mcp_runtime::peer_rpc;
use only1mcp_mcp_runtime::peer_rpc::Forwarded;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sha3::{Digest as _, Sha3_256};
use tokio::time::{Duration, timeout};

use super::copies::{CopyVersion, SessionCopy};
use super::fallback::FALLS_BACK;
use super::state::SessionStore;
use crate::session::Session;

const KEEP: &str = "keep-sessions";
const FIND: &str = "find-session";
const ANSWER_WITHIN: Duration = Duration::from_secs(2);
/// How soon a node that was restarted or cut off gets what it lacks.
const SHARE_INTERVAL: Duration = Duration::from_secs(1);
/// How long a client waits for other nodes to learn what it has set.
const SHARED_WITHIN: Duration = Duration::from_millis(500);
const MESSAGE_BYTES: usize = 256 << 10;

/// The subscriptions of one copy. Further ones end with their home.
const SUBSCRIPTIONS_BYTES_MAX: usize = 128 << 10;

/// What one node has of a session.
#[derive(Serialize, Deserialize)]
struct SessionStatus {
    is_willing: bool,
    is_home: bool,
    copy: Option<CopyVersion>,
}

/// How far another node has this one's copies.
#[derive(Clone, Copy, Default)]
struct SyncProgress {
    /// Names its process.
    started_at_ms: u64,
    upto: u64,
}

/// Sends copies to the other nodes of the region until the gateway stops.
pub async fn share_copies(store: Arc<SessionStore>) {
    let (store, own) = (&*store, store.cluster.node());
    let sharing = async {
        let mut sent = HashMap::new();
        loop {
            let _ = timeout(SHARE_INTERVAL, store.copies.changed.notified()).await;
            let number = store.copies.next_number();
            let others = store.homes.in_region_of(own).into_iter().filter(|node| *node != own);
            let rounds =
                others.map(|node| store.send_copies(node, sent.get(&node).copied().unwrap_or_default()));
            sent = join_all(rounds).await.into_iter().collect();
            store.copies.shared.send_replace(number);
        }
    };
    store.lifecycle.stop.run_until_cancelled(sharing).await;
}

impl SessionStore {
    /// Notes the session as it is now, for the other nodes.
    pub fn copy_session(&self, session: &Session) {
        // Taken first, so that the copy with the highest number has every change.
        let change = self.copies.next_number();
        let mut bytes = 0;
        let subscriptions = session.slots().into_iter().flat_map(|slot| {
            slot.subscriptions().into_iter().map(move |uri| expose_uri(&slot.state.upstream.id, &uri))
        });
        let fits = |uri: &String| {
            bytes += uri.len();
            bytes <= SUBSCRIPTIONS_BYTES_MAX
        };
        let copy = SessionCopy {
            session: session.id.0,
            version: CopyVersion { generation: session.generation, home: self.cluster.node().0, change },
            expires_at_ms: session.expires_at_ms,
            capabilities: session.capabilities.get().to_owned(),
            log_level: session.log_level().and_then(|level| string_of(&level)),
            subscriptions: subscriptions.take_while(fits).collect(),
            stateful: session.stateful.called(),
            tasks: session.tasks.ids(),
            has_ended: session.closed.is_cancelled() && !session.is_implied(),
        };
        self.copies.put(copy, self.config.session_copies_bytes_max);
        self.copies.changed.notify_one();
    }

    /// Copies a session that has changed, and waits a moment for the other nodes to have it.
    pub async fn session_changed(&self, session: &Session) {
        self.copy_session(session);
        Box::pin(self.copies_shared()).await;
    }

    async fn send_copies(&self, node: NodeId, mut sent: SyncProgress) -> (NodeId, SyncProgress) {
        let Some(newest) = self.copies.newest() else { return (node, sent) };
        loop {
            let (copies, upto) = self.copies.after(sent.upto, MESSAGE_BYTES);
            let Some(started_at_ms) = self.ask_node(node, KEEP, &copies).await else { return (node, sent) };
            let has_restarted = sent.upto > 0 && started_at_ms != sent.started_at_ms;
            sent = SyncProgress { started_at_ms, upto: if has_restarted { 0 } else { upto } };
            if !has_restarted && (copies.is_empty() || upto >= newest) {
                return (node, sent);
            }
        }
    }

    /// Waits a moment for the other nodes to have the copies as they are now.
    pub async fn copies_shared(&self) {
        let (number, mut shared) = (self.copies.next_number(), self.copies.shared.subscribe());
        self.copies.changed.notify_one();
        let _ = timeout(SHARED_WITHIN, shared.wait_for(|shared| *shared > number)).await;
    }

    /// Returns the node that has the session, or else the one that is to adopt it. All nodes that reach the same others
    /// choose the same one: by the newest copy, by the region of its first home, and then by lot.
    pub async fn find_home(
        &self,
        session: McpSessionId,
        tenant: &TenantId,
        first_home: NodeId,
    ) -> Option<NodeId> {
        let ask = |node| async move {
            Some((node, self.ask_node(node, FIND, &(session.0, tenant.as_str())).await?))
        };
        let mut found = join_all(self.homes.others().into_iter().map(ask)).await;
        found.push(Some((self.cluster.node(), self.session_status(session, tenant))));
        let near = self.homes.in_region_of(first_home);
        let willing = found.into_iter().flatten().filter(|(_, session_status)| session_status.is_willing);
        let best = willing.max_by_key(|(node, session_status)| {
            let tiebreak: [u8; 32] =
                Sha3_256::digest([&session.0[..], &node.0.to_be_bytes()].concat()).into();
            (session_status.is_home, session_status.copy, near.contains(node), tiebreak)
        });
        best.map(|(node, _)| node)
    }

    fn session_status(&self, session: McpSessionId, tenant: &TenantId) -> SessionStatus {
        let is_home = self.sessions.get(session).is_some();
        let can_adopt = self.cluster.serves(tenant) && self.sessions.count() < self.config.sessions_max;
        SessionStatus {
            is_willing: !self.lifecycle.is_draining()
                && self.placement.runs_here(tenant)
                && (is_home || can_adopt),
            is_home,
            copy: self.copies.get(session).map(|copy| copy.version),
        }
    }

    async fn ask_node<T: DeserializeOwned>(
        &self,
        node: NodeId,
        method: &str,
        body: &impl Serialize,
    ) -> Option<T> {
        peer_rpc::ask(&*self.homes, ANSWER_WITHIN, node, method, body).await
    }

    /// Answers another node's own request. `None` for that of a client.
    pub fn answer_node(&self, request: &Forwarded) -> Option<Vec<u8>> {
        match request.method.as_str() {
            FIND => {
                let (session, tenant): (_, &str) = serde_json::from_slice(&request.body).ok()?;
                serde_json::to_vec(&self.session_status(McpSessionId(session), &TenantId::new(tenant).ok()?))
                    .ok()
            }
            KEEP => {
                let copies: Vec<SessionCopy> = serde_json::from_slice(&request.body).ok()?;
                copies.into_iter().for_each(|copy| self.keep_copy(copy));
                serde_json::to_vec(&self.started_at_ms).ok()
            }
            FALLS_BACK => {
                self.fallbacks.insert(Digest(serde_json::from_slice(&request.body).ok()?));
                serde_json::to_vec(&()).ok()
            }
            _ => None,
        }
    }

    fn keep_copy(&self, copy: SessionCopy) {
        let (id, CopyVersion { generation, home, .. }) = (McpSessionId(copy.session), copy.version);
        if self.session_control.is_session_closed(&id) || copy.expires_at_ms <= self.cluster.now_ms() {
            return;
        }
        self.copies.put(copy, self.config.session_copies_bytes_max);
        let own = self.cluster.node().0;
        if self.sessions.get(id).is_some_and(|session| (session.generation, own) < (generation, home)) {
            self.sessions.retire(id);
        }
    }
}
