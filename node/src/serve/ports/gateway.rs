//! Implements the port through which administration uses the gateway.

use std::net::IpAddr;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_admin::error::AdminError;
use only1mcp_admin::ports::{
    GatewayPort, Identity, NodeHealth, ReplicaHealth, UpstreamHealth, UpstreamStatus,
};
use only1mcp_domain::activity::Caller;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::Checker;
use only1mcp_domain::time::TimestampMs;
use only1mcp_gateway::ports::{Authentication, TokenRefused};
use only1mcp_gateway::{Gateway, Health, ModelHealth, ModelStatus};
use only1mcp_proto::admin as pb;
use serde_json::value::RawValue;
use tokio::time::Instant;

pub struct AdminGateway(pub Gateway, pub Arc<dyn Authentication>);

fn status_and_detail(health: Health) -> (UpstreamStatus, String) {
    match health {
        Health::Unknown => (UpstreamStatus::Unused, String::new()),
        Health::Ok => (UpstreamStatus::Healthy, String::new()),
        Health::Failing { error, failures } => {
            (UpstreamStatus::Failing, format!("{error} ({failures} in a row)"))
        }
    }
}

fn model_health(health: ModelHealth) -> pb::ModelHealth {
    let (status, detail) = match health.status {
        ModelStatus::Unused => (UpstreamStatus::Unused.name(), String::new()),
        ModelStatus::Healthy => (UpstreamStatus::Healthy.name(), String::new()),
        ModelStatus::RateLimited => ("rate_limited", health.error),
        ModelStatus::Failing => {
            (UpstreamStatus::Failing.name(), format!("{} ({} in a row)", health.error, health.failures))
        }
    };
    pb::ModelHealth {
        model: health.model,
        status: status.to_owned(),
        detail,
        in_flight: u32::try_from(health.calls_in_flight).unwrap_or(u32::MAX),
        avoided_for_ms: health.avoided_for_ms,
    }
}

pub(super) fn admin_health(health: only1mcp_gateway::UpstreamHealth) -> UpstreamHealth {
    let replicas = health.replicas.into_iter().map(|replica| {
        let (status, detail) = status_and_detail(replica.health);
        let in_flight = u32::try_from(replica.calls_in_flight).unwrap_or(u32::MAX);
        ReplicaHealth { url: replica.url, status, detail, in_flight }
    });
    let (status, mut detail) = status_and_detail(health.health);
    if health.is_circuit_open {
        detail.push_str("; its circuit breaker is open");
    }
    UpstreamHealth {
        replicas: replicas.collect(),
        is_circuit_open: health.is_circuit_open,
        status,
        detail,
        tools: health.tools.map(|tools| u32::try_from(tools).unwrap_or(u32::MAX)),
        left_out: health.left_out,
        in_flight: u32::try_from(health.calls_in_flight).unwrap_or(u32::MAX),
        since: health.since_ms.map(TimestampMs),
        models: health.models.into_iter().map(model_health).collect(),
    }
}

impl GatewayPort for AdminGateway {
    fn authenticate_token<'a>(
        &'a self,
        tenant: &'a TenantId,
        token: &'a str,
        source: Option<IpAddr>,
    ) -> BoxFuture<'a, Result<Identity, AdminError>> {
        Box::pin(async move {
            self.1.authenticate_token(tenant, None, token, source).await.map_err(|refused| match refused {
                TokenRefused::Invalid(why) => AdminError::TokenRefused { why },
                TokenRefused::LacksScope(scopes) => {
                    AdminError::TokenRefused { why: format!("it has none of the scopes {scopes}") }
                }
                TokenRefused::Unavailable => AdminError::Unavailable,
            })
        })
    }

    fn list_tools(
        &self,
        caller: Caller,
        tenant: TenantId,
        upstream: Option<UpstreamId>,
        include_hidden: bool,
    ) -> BoxFuture<'_, Bytes> {
        self.0.list_tools_as(caller, &tenant, upstream.as_ref(), include_hidden)
    }

    fn call_tool(
        &self,
        caller: Caller,
        tenant: TenantId,
        name: String,
        arguments: Box<RawValue>,
        purpose: String,
        deadline: Instant,
    ) -> BoxFuture<'_, Bytes> {
        self.0.call_tool_as(caller, &tenant, name, arguments, purpose, deadline)
    }

    fn checker_works(&self, checker: &Checker) -> Option<bool> {
        self.0.checker_works(checker)
    }

    fn checker_gap(&self, checker: Checker) -> BoxFuture<'_, Option<String>> {
        self.0.checker_gap(checker)
    }

    fn health_by_node<'a>(&'a self, tenant: &'a TenantId) -> BoxFuture<'a, Vec<NodeHealth>> {
        Box::pin(async move {
            let keyed = |health: only1mcp_gateway::UpstreamHealth| {
                ((health.tenant.clone(), health.upstream.clone()), admin_health(health))
            };
            let nodes = self.0.upstream_health_by_node(tenant).await.into_iter();
            nodes
                .map(|(node, reports)| NodeHealth {
                    node,
                    upstreams: reports.map(|all| all.into_iter().map(keyed).collect()),
                })
                .collect()
        })
    }
}
