//! Validates the further URLs of an upstream.

use only1mcp_domain::limits;
use only1mcp_domain::model::{Transport, Upstream};

use crate::validate::{Check, distinct, ensure, list_of, url};

pub(super) fn check(upstream: &Upstream) -> Check {
    let replicas = &upstream.handling.replicas;
    let has_url = matches!(upstream.transport, Transport::Http { .. });
    ensure(has_url || replicas.is_empty(), "replicas", "needs an upstream with a URL")?;
    list_of("replicas", replicas.len(), limits::UPSTREAM_REPLICAS_MAX - 1)?;
    replicas.iter().try_for_each(|replica| url("replicas", replica))?;
    distinct("replicas", &upstream.urls().collect::<Vec<_>>())
}
