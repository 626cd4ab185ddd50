//! A gateway with three tools, which answers a call with what it was given.

use std::net::IpAddr;

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, ready};
use only1mcp_admin::error::AdminError;
use only1mcp_admin::ports::{GatewayPort, Identity, NodeHealth, UpstreamHealth, UpstreamStatus};
use only1mcp_domain::activity::Caller;
use only1mcp_domain::ids::{NodeId, TenantId, UpstreamId};
use only1mcp_domain::model::Checker;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tokio::time::Instant;

/// Gains a permit for each call of `files__hang`, which never returns.
pub static HANGING: Semaphore = Semaphore::const_new(0);

pub struct ScriptedGateway;

fn respond(result: &Value) -> BoxFuture<'static, Bytes> {
    ready(json!({"result": result}).to_string().into()).boxed()
}

impl GatewayPort for ScriptedGateway {
    fn authenticate_token<'a>(
        &'a self,
        _: &'a TenantId,
        _: &'a str,
        _: Option<IpAddr>,
    ) -> BoxFuture<'a, Result<Identity, AdminError>> {
        ready(Err(AdminError::TokenRefused { why: "it is not trusted".to_owned() })).boxed()
    }

    fn list_tools(&self, _: Caller, _: TenantId, _: Option<UpstreamId>, _: bool) -> BoxFuture<'_, Bytes> {
        let tools = ["write", "read", "list"].map(|name| {
            let definition = json!({"description": format!("Can {name} a FILE")});
            json!({"name": format!("files__{name}"), "definition": definition, "callable": true, "hidden": false})
        });
        respond(&json!({"tools": tools, "unavailable": []}))
    }

    fn call_tool(
        &self,
        caller: Caller,
        _: TenantId,
        name: String,
        arguments: Box<RawValue>,
        _: String,
        deadline: Instant,
    ) -> BoxFuture<'_, Bytes> {
        if name == "files__minutes_left" {
            return respond(&json!((deadline - Instant::now()).as_secs() / 60));
        }
        if name == "files__hang" {
            HANGING.add_permits(1);
            return std::future::pending().boxed();
        }
        respond(&json!({"principal": caller.principal.as_str(), "name": name, "arguments": arguments.get()}))
    }

    fn checker_works(&self, checker: &Checker) -> Option<bool> {
        match checker.id.as_str() {
            "working" => Some(true),
            "failing" => Some(false),
            _ => None,
        }
    }

    fn checker_gap(&self, _: Checker) -> BoxFuture<'_, Option<String>> {
        ready(None).boxed()
    }

    /// `files` fails on node 1, and node 2 does not answer.
    fn health_by_node<'a>(&'a self, tenant: &'a TenantId) -> BoxFuture<'a, Vec<NodeHealth>> {
        let health = UpstreamHealth {
            status: UpstreamStatus::Failing,
            detail: "it said QUERYKEY".to_owned(),
            tools: None,
            left_out: Vec::new(),
            in_flight: 0,
            since: None,
            replicas: Vec::new(),
            is_circuit_open: false,
            models: Vec::new(),
        };
        let upstreams = Some([((tenant.clone(), UpstreamId::new("files").unwrap()), health)].into());
        ready(vec![
            NodeHealth { node: NodeId(1), upstreams },
            NodeHealth { node: NodeId(2), upstreams: None },
        ])
        .boxed()
    }
}
