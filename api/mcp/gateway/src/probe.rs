//! A trial of an upstream when it is registered: connects to it and lists its tools.

use std::sync::Arc;

use only1mcp_domain::model::{SandboxMode, Transport, Upstream};
use only1mcp_mcp_protocol::ListKind;
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_sessions::Slot;
use only1mcp_mcp_upstreams::{UpstreamError, fetch};
use only1mcp_outbound::Cause;
use only1mcp_services::ProbeFailure;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::catalog::Catalog;

/// The result of a trial.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Probe {
    /// The tools by their names at the upstream.
    pub tools: Result<Vec<String>, ProbeFailure>,
    /// Items in the upstream's lists that the protocol forbids, each with the reason. Clients do not see them.
    pub left_out: Vec<String>,
}

/// Tries an upstream and returns by `until`. A trial that takes longer continues in the background, and the upstream's
/// health shows its result later. A launcher that was stopped half-way would have to download its server again.
pub(crate) async fn probe(catalog: &Arc<Catalog>, upstream: Upstream, until: Instant) -> Probe {
    let upstream = Arc::new(upstream);
    let slot = catalog.pool.trial_slot(&upstream);
    let (task_catalog, task_slot) = (catalog.clone(), slot.clone());
    let tools = catalog.lifecycle.tasks.spawn(async move {
        let tools = tokio::select! {
            tools = tools(&task_catalog, &task_slot) => tools,
            () = task_catalog.lifecycle.stop.cancelled() => Err(UpstreamError::Closed),
        };
        task_catalog.pool.finish_trial(&task_slot, tools.is_ok());
        tools
    });
    let tools = match timeout_at(until, tools).await {
        Ok(Ok(tools)) => {
            tools.map_err(|error| ProbeFailure { error: error.detailed(), advice: advice(&upstream, &error) })
        }
        Ok(Err(_)) | Err(_) => Err(ProbeFailure {
            error: "has not answered yet".to_owned(),
            advice: "a program's first start may take minutes, while it is downloaded: `upstream show` shows the \
                     result later",
        }),
    };
    Probe { tools, left_out: slot.state.report(0).left_out }
}

/// Tries an upstream that has no record. Its connection or process ends with the trial, and nothing is pinned.
pub(crate) async fn probe_unsaved(catalog: &Arc<Catalog>, upstream: Upstream, until: Instant) -> Probe {
    let slot = catalog.pool.unsaved_slot(upstream);
    let listed = timeout_at(until, Box::pin(tools(catalog, &slot))).await;
    slot.close();
    let upstream = &slot.state.upstream;
    let tools = match listed {
        Err(_) if matches!(upstream.transport, Transport::Stdio { .. }) => Err(ProbeFailure {
            error: "has not answered yet".to_owned(),
            advice: "a program's first start may take minutes, while it is downloaded: save it, and test it then",
        }),
        listed => listed
            .unwrap_or(Err(UpstreamError::TimedOut))
            .map_err(|error| ProbeFailure { error: error.detailed(), advice: advice(upstream, &error) }),
    };
    Probe { tools, left_out: slot.state.report(0).left_out }
}

async fn tools(catalog: &Arc<Catalog>, slot: &Arc<Slot>) -> Result<Vec<String>, UpstreamError> {
    let connection = match catalog.pool.connect(slot, None).await {
        // An earlier connection attempt has just failed, which says nothing about this one.
        Err(UpstreamError::BackingOff { retry_ms, .. }) => {
            sleep(ms(retry_ms)).await;
            catalog.pool.connect(slot, None).await?
        }
        connected => connected?,
    };
    connection.drop_cached_list(ListKind::Tools);
    let listed =
        timeout(ms(catalog.config.list_ms_max), fetch(&connection, ListKind::Tools, &catalog.config));
    let listed = listed.await.map_err(|_| UpstreamError::TimedOut)??;
    if !slot.state.is_unsaved && catalog.cluster.state().is_pinned(&slot.state.upstream) {
        connection.drop_cached_list(ListKind::Prompts);
        Box::pin(catalog.review_upstream(&connection)).await;
    }
    Ok(listed.items.iter().map(|tool| tool.own_name.clone()).collect())
}

fn advice(upstream: &Upstream, error: &UpstreamError) -> &'static str {
    match (&upstream.transport, error) {
        (_, UpstreamError::NoToken { why }) if why.contains("cannot be reached") => {
            "check the nodes' connection to the authorization server. The --tls flags apply only to the upstream's own \
             host and port: for others, an operator sets CAs and client certificates in outbound.hosts"
        }
        (_, UpstreamError::NoToken { .. }) if upstream.is_personal() => {
            "this is expected: try it with an MCP client"
        }
        (_, UpstreamError::NoToken { .. }) => {
            "check the client's id, secret and scopes at the authorization server"
        }
        (_, UpstreamError::NoSecret { .. }) => "restore the secret or correct its reference",
        (_, UpstreamError::Document { .. }) => {
            "give an OpenAPI or Swagger 2 document with --openapi, as a file or as an address that does not redirect"
        }
        (_, UpstreamError::Version { .. }) => {
            "use a release of the server that supports one of the gateway's protocol versions"
        }
        (Transport::Stdio { command, .. }, _) if command.trim().contains(char::is_whitespace) => {
            "give only the program as the command, and each argument separately: --command npx --arg=-y --arg=SERVER"
        }
        (Transport::Stdio { .. }, _) if upstream.sandbox_mode() != SandboxMode::Disabled => {
            "start the program by hand, as the node's user, with the same arguments and variables. If it works there, \
             its sandbox lacks a path or a port: see `upstream sandbox --help`. Only if it worked before: `upstream reset` \
             installs it again, and deletes everybody's data in it"
        }
        (Transport::Stdio { .. }, _) => {
            "start the program by hand, as the node's user, with the same arguments and variables: it has to speak MCP \
             over its standard streams"
        }
        (Transport::Http { .. }, UpstreamError::Status { status: 401 | 403, .. }) => {
            "it requires credentials: give them with --header or --header-env, or use --oauth"
        }
        (Transport::Http { .. }, UpstreamError::Status { status: 500..=599, .. }) => {
            "the server, or a proxy in front of it, has failed: see its log"
        }
        (_, UpstreamError::Transport(error)) if error.is_proxy() => {
            "check the nodes' proxy and its rules, or exempt this host with NO_PROXY or outbound.proxy.no_proxy"
        }
        (_, UpstreamError::Transport(error)) if matches!(error.cause(), Cause::PinMismatch(_)) => {
            "confirm the fingerprint with the server's owner, then add it where the pins are set: with --tls-pin, or in \
             the nodes' outbound.hosts, which an upstream cannot override"
        }
        (_, UpstreamError::Transport(error)) if error.is_server_certificate() => {
            "check the server's certificate; trust its CA with --tls-ca, or accept that one certificate with --tls-pin"
        }
        (_, UpstreamError::Transport(error)) if error.is_client_certificate() => {
            "give a certificate that the server accepts with --tls-cert and --tls-key, or have an operator list this \
             tenant in outbound.hosts"
        }
        (
            Transport::Http { .. },
            UpstreamError::Connect { .. } | UpstreamError::Transport(_) | UpstreamError::TimedOut,
        ) => "check that the server is running, and that the nodes can reach it at this address",
        (Transport::Http { .. }, _) => {
            "check that the address is the server's MCP endpoint, with its path: many end in /mcp"
        }
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain_test_support::apply_records::upstream;
    use only1mcp_outbound::Pin;

    use super::*;

    #[test]
    fn advice_names_the_node_settings_where_flags_may_not_help() {
        let upstream = Upstream {
            transport: Transport::Http { url: "https://a.test/".into() },
            ..upstream("acme", "up")
        };
        let names_them = |error| advice(&upstream, &error).contains("outbound.hosts");
        let no_token = |why: &str| UpstreamError::NoToken { why: why.to_owned() };
        assert!(names_them(UpstreamError::Transport(Cause::PinMismatch(Pin::of(&vec![0_u8].into())).into())));
        assert!(names_them(no_token("cannot be reached (it requires a client certificate)")));
        assert!(!names_them(no_token("invalid_client")));
    }
}
