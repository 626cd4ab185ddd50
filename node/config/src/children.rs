//! Settings for the node's child processes: stdio upstreams and SQL queries.

use std::num::NonZeroU32;

use only1mcp_domain::ids::{TenantId, UpstreamId};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChildrenConfig {
    /// The most memory that these processes may use together, in MiB. The limit of the node's container or service
    /// applies without this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_mib: Option<NonZeroU32>,
    /// The stdio upstreams that get the proxy's user and password, each as `TENANT/ID`, or `*` for all.
    #[serde(default)]
    pub proxy_credentials: Vec<String>,
}

impl ChildrenConfig {
    pub(crate) fn names_upstreams(&self) -> bool {
        let is_upstream =
            |(tenant, id): (&str, &str)| TenantId::new(tenant).is_ok() && UpstreamId::new(id).is_ok();
        self.proxy_credentials.iter().all(|name| name == "*" || name.split_once('/').is_some_and(is_upstream))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn budget_is_positive_and_upstreams_have_a_tenant() {
        let is_valid = |text: &str| {
            only1mcp_yaml::from_str::<ChildrenConfig>(text).is_ok_and(|read| read.names_upstreams())
        };
        assert!(is_valid("{memory_mib: 1, proxy_credentials: [acme/files, '*']}"));
        for text in ["memory_mib: 0", "proxy_credentials: [files]", "proxy_credentials: [acme/*]"] {
            assert!(!is_valid(text), "{text}");
        }
    }
}
