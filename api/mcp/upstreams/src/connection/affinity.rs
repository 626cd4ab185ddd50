//! What leads later requests about a task to the server that runs it, from any node.

use http::HeaderMap;
use http::header::COOKIE;
use only1mcp_mcp_protocol::json::SendState;
use serde::{Deserialize, Serialize};

use crate::balance::ReplicaId;
use crate::connection::state::Connection;

/// It travels in the task's encrypted id. Beyond this size the longest cookies are dropped.
const COOKIE_BYTES_MAX: usize = 1_024;

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Affinity {
    /// `None` for an upstream with one URL.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replica: Option<ReplicaId>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) cookies: String,
}

impl Connection {
    pub fn affinity(&self, sent: &SendState) -> Affinity {
        let mut headers = HeaderMap::new();
        if let Some(wire) = &self.wire {
            wire.add_cookies(wire.uri.path(), sent, &mut headers);
        }
        let all = headers.get(COOKIE).and_then(|header| header.to_str().ok()).unwrap_or_default();
        Affinity {
            replica: self.state.replicas.are_several().then_some(self.replica.id),
            cookies: shortest(all),
        }
    }
}

fn shortest(header: &str) -> String {
    let mut pairs: Vec<&str> = header.split("; ").collect();
    pairs.sort_by_key(|pair| pair.len());
    while pairs.iter().map(|pair| pair.len()).sum::<usize>() > COOKIE_BYTES_MAX {
        pairs.pop();
    }
    pairs.join(";")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_cookie_does_not_displace_the_route() {
        let kept = |bytes: usize| shortest(&format!("b={}; a=1", "x".repeat(bytes - 5)));
        assert!(kept(COOKIE_BYTES_MAX).starts_with("a=1;b="));
        assert_eq!(kept(COOKIE_BYTES_MAX + 1), "a=1");
    }
}
