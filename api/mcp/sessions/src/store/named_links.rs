//! Remembers which upstream gave a caller which web address, because such an address has no prefix that says so.
//!
//! A call and the read that follows it may run on different nodes, so the nodes of a region share what they remember. They
//! keep and exchange only digests.

use std::collections::HashMap;
use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_mcp_protocol::json::RawObject;
use only1mcp_mcp_protocol::links::web_addresses;
use only1mcp_mcp_protocol::{Method, Target, expose_uri, web_address};
use only1mcp_mcp_runtime::peer_rpc;
use only1mcp_pipeline::ports::CallerInfo;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Duration;

use super::SessionStore;

/// The method of the request between nodes.
pub const NAMED_LINKS: &str = "named-links";
const ANSWER_WITHIN: Duration = Duration::from_millis(500);
/// At least this many of a tenant's latest addresses are remembered, and at most twice as many.
const LINKS_PER_TENANT: usize = 10_000;

type Key = [u8; 16];

/// By tenant, so that none displaces those of another. INVARIANT: P7
#[derive(Default)]
pub struct NamedLinks(Mutex<HashMap<String, Generations>>);

#[derive(Default)]
struct Generations {
    new: HashMap<Key, UpstreamId>,
    old: HashMap<Key, UpstreamId>,
}

/// Nodes of different versions exchange it as JSON. The answer is the upstream of the first key.
#[derive(Serialize, Deserialize)]
struct Request {
    tenant: String,
    keys: Vec<Key>,
    /// The upstream to remember; `None` only asks.
    upstream: Option<String>,
}

impl Request {
    fn new(
        caller: &CallerInfo,
        texts: impl IntoIterator<Item = String>,
        upstream: Option<&UpstreamId>,
    ) -> Self {
        let who = &caller.identity;
        let key = |text| {
            let digest = Sha3::digest(format!("{} {} {text}", who.tenant, who.principal).as_bytes());
            digest.0.first_chunk::<16>().copied()
        };
        let keys = texts.into_iter().filter_map(key).take(LINKS_PER_TENANT).collect();
        Self { tenant: caller.tenant.to_string(), keys, upstream: upstream.map(ToString::to_string) }
    }
}

impl NamedLinks {
    fn handle(&self, request: &Request) -> Option<UpstreamId> {
        let mut tenants = self.0.lock();
        if let Some(upstream) = &request.upstream {
            let upstream = UpstreamId::new(upstream).ok()?;
            let links = tenants.entry(request.tenant.clone()).or_default();
            for key in &request.keys {
                if links.new.len() >= LINKS_PER_TENANT {
                    links.old = std::mem::take(&mut links.new);
                }
                links.new.insert(*key, upstream.clone());
            }
        }
        let (links, key) = (tenants.get(&request.tenant)?, request.keys.first()?);
        links.new.get(key).or_else(|| links.old.get(key)).cloned()
    }

    pub fn answer(&self, body: &[u8]) -> Option<Vec<u8>> {
        let upstream = self.handle(&serde_json::from_slice(body).ok()?);
        serde_json::to_vec(&upstream.as_ref().map(UpstreamId::as_str)).ok()
    }
}

impl SessionStore {
    /// Remembers the web addresses in a result that the caller gets from `upstream`.
    pub fn remember_links(self: &Arc<Self>, caller: &CallerInfo, upstream: &UpstreamId, result: &RawObject) {
        let addresses = web_addresses(result);
        if !addresses.is_empty() {
            self.remember(Request::new(caller, addresses, Some(upstream)));
        }
    }

    /// Returns the upstream that last gave the caller this result of [`web_address`].
    pub async fn upstream_of_link(&self, caller: &CallerInfo, address: &str) -> Option<UpstreamId> {
        let request = Request::new(caller, [address.to_owned()], None);
        match self.named_links.handle(&request) {
            None => self.send_links(&request).await,
            known => known,
        }
    }

    /// Remembers it if a session has subscribed to a web address under its prefixed URI.
    pub fn remember_subscription(self: &Arc<Self>, caller: &CallerInfo, target: &Target) {
        let own = &target.own_name;
        if let Some(upstream) = target.upstream.as_ref().filter(|_| target.method == Method::Subscribe)
            && web_address(own).is_some()
            && web_address(&target.requested_name).is_none()
        {
            self.remember(Request::new(caller, [subscription(caller, upstream, own)], Some(upstream)));
        }
    }

    /// Returns the URI under which a session expects the updates of a resource.
    pub(crate) fn subscribed_uri(&self, caller: &CallerInfo, upstream: &UpstreamId, own: &str) -> String {
        let as_prefixed =
            || self.named_links.handle(&Request::new(caller, [subscription(caller, upstream, own)], None));
        if web_address(own).is_some() && as_prefixed().is_none() {
            own.to_owned()
        } else {
            expose_uri(upstream, own)
        }
    }

    /// The other nodes get it in the background, so that it outlasts this one. Until then they ask for it.
    fn remember(self: &Arc<Self>, request: Request) {
        self.named_links.handle(&request);
        let store = self.clone();
        self.lifecycle.tasks.spawn(async move { store.send_links(&request).await });
    }

    async fn send_links(&self, request: &Request) -> Option<UpstreamId> {
        let own = self.cluster.node();
        let others = self.homes.in_region_of(own).into_iter().filter(|node| *node != own);
        let ask =
            |node| peer_rpc::ask::<Option<String>>(&*self.homes, ANSWER_WITHIN, node, NAMED_LINKS, request);
        join_all(others.map(ask)).await.into_iter().find_map(|answer| UpstreamId::new(&answer??).ok())
    }
}

fn subscription(caller: &CallerInfo, upstream: &UpstreamId, own: &str) -> String {
    format!("{:?} {upstream} {own}", caller.session.map(|session| session.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_displaces_only_its_own_oldest_links() {
        let links = NamedLinks::default();
        let handle = |tenant: &str, numbers: std::ops::Range<usize>, upstream: Option<&str>| {
            let keys = numbers.map(|number| (number as u128).to_be_bytes()).collect();
            links.handle(&Request { tenant: tenant.to_owned(), keys, upstream: upstream.map(str::to_owned) })
        };
        handle("quiet", 0..1, Some("up"));
        assert!(handle("busy", 0..2 * LINKS_PER_TENANT, Some("up")).is_some());
        handle("busy", 2 * LINKS_PER_TENANT..2 * LINKS_PER_TENANT + 1, Some("up"));
        assert!(handle("busy", 0..1, None).is_none());
        assert!(handle("busy", LINKS_PER_TENANT..LINKS_PER_TENANT + 1, None).is_some());
        assert!(handle("quiet", 0..1, None).is_some());
    }
}
