//! Recognizes the session of a client that asked for 2026-07-28 and was made to fall back. Its HTTP upstreams are still
//! offered that version, as they would be by the client itself.

use std::collections::VecDeque;

use futures_util::future::join_all;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::Digest;
use only1mcp_mcp_runtime::peer_rpc;
use only1mcp_pipeline::ports::CallerInfo;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Duration, Instant};

use super::SessionStore;

pub(crate) const FALLS_BACK: &str = "client-falls-back";
/// Marks such a session among its capabilities, which are copied with it. Upstreams never see it.
pub const PREFERS_SESSIONLESS: &str = "io.only1mcp/prefersSessionless";
const INITIALIZE_WITHIN: Duration = Duration::from_secs(30);
const ANSWER_WITHIN: Duration = Duration::from_millis(250);
const CLIENTS_MAX: usize = 4_096;

/// The clients whose `server/discover` was just refused, oldest first.
#[derive(Default)]
pub struct Fallbacks(Mutex<VecDeque<(Digest, Instant)>>);

impl Fallbacks {
    pub(crate) fn insert(&self, client: Digest) {
        let mut clients = self.recent();
        if clients.len() == CLIENTS_MAX {
            clients.pop_front();
        }
        clients.push_back((client, Instant::now()));
    }

    pub fn contains(&self, caller: &CallerInfo, name_and_version: [&str; 2]) -> bool {
        let client = client_digest(caller, name_and_version);
        self.recent().iter().any(|(known, _)| *known == client)
    }

    fn recent(&self) -> MutexGuard<'_, VecDeque<(Digest, Instant)>> {
        let mut clients = self.0.lock();
        while clients.pop_front_if(|(_, at)| at.elapsed() > INITIALIZE_WITHIN).is_some() {}
        clients
    }
}

fn client_digest(caller: &CallerInfo, name_and_version: [&str; 2]) -> Digest {
    Sha3::digest(
        format!("{} {:?} {name_and_version:?}", caller.identity.binding(), caller.user_agent).as_bytes(),
    )
}

impl SessionStore {
    /// Tells all nodes, because any of them may get the `initialize` that follows.
    pub async fn expect_fallback(&self, caller: &CallerInfo, name_and_version: [&str; 2]) {
        let client = client_digest(caller, name_and_version);
        self.fallbacks.insert(client);
        let tell = |node| peer_rpc::ask::<()>(&*self.homes, ANSWER_WITHIN, node, FALLS_BACK, &client.0);
        join_all(self.homes.others().into_iter().map(tell)).await;
    }
}
