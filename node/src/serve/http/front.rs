//! Opens and closes the HTTP port.

use std::sync::Arc;

use only1mcp_cluster::Tasks;
use only1mcp_gateway::Gateway;
use only1mcp_network::{Guard, Port};
use only1mcp_node_protocols::listener::listen;
use only1mcp_ports::{DeferredRoutes, Threads};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::config::{NodeConfig, ProxiesConfig};
use crate::serve::http::readiness::Readiness;
use crate::serve::http::{health, network};
use crate::serve::member::cert_store;
use crate::tls::{self, AcceptLimits, ClientCertificate, ServerTls};

pub struct Front {
    stop: CancellationToken,
    serving: TaskTracker,
    pub guard: Arc<Guard>,
}

impl Front {
    /// Serves health endpoints immediately, and the other routes once `later` is available.
    pub async fn open(
        config: &NodeConfig,
        readiness: &Readiness,
        later: &DeferredRoutes,
        threads: &Threads,
        stop: &CancellationToken,
        tasks: &mut Tasks,
    ) -> anyhow::Result<Self> {
        let (stop, serving) = (stop.child_token(), TaskTracker::new());
        let listener = listen(config.http.listen, "http").await?;
        let server_tls = match &config.http.tls {
            Some(files) => {
                let cert_store = cert_store("http", files, readiness.certificates(), &stop, tasks).await?;
                let port = ServerTls::new(cert_store, ClientCertificate::None, &["h2", "http/1.1"])?;
                if let Some(dir) = config.http.domains_dir.clone() {
                    readiness.certificates().add_domains(port.domains().clone());
                    tasks.restarting("reload_domains", (port.domains().clone(), dir), |(domains, dir)| {
                        domains.watch(dir)
                    });
                }
                Some(port)
            }
            None => None,
        };
        let guard = network::guard(config, tasks)?;
        let proxies = ProxiesConfig::trusted(config.http.trusted_proxies.as_ref());
        let checks_keys = |path: &str| Gateway::answers(path) || only1mcp_models::ModelProxy::answers(path);
        let port = Port::http(proxies, guard.clone(), checks_keys);
        let _with_calls = threads.calls.enter();
        let incoming =
            tls::accept_screened(listener, server_tls, port.clone(), AcceptLimits::default(), stop.clone());
        let waits = readiness.clone();
        let why_not = move || {
            format!(
                "not ready: the node {}\n",
                waits.why_not().unwrap_or_else(|| "has just started".to_owned())
            )
        };
        let handler = only1mcp_ports::http_port(
            health::router(readiness.clone()),
            why_not,
            later.clone(),
            threads.clone(),
        );
        let mut limits = tls::HttpLimits { drain_ms_max: config.shutdown_ms, ..tls::HttpLimits::default() };
        // Each session may keep a connection busy with its stream, which must leave room for requests.
        limits.connections_max =
            limits.connections_max.saturating_add(config.http.sessions_max).min(Semaphore::MAX_PERMITS);
        if let Some(idle_ms) = config.http.idle_timeout_ms {
            limits.headers_ms_max = idle_ms.get().into();
        }
        let server = tls::serve_http(incoming, port.handler(handler), limits, stop.clone());
        serving.spawn(threads.supervisor.essential("http_port", server));
        serving.close();
        Ok(Self { stop, serving, guard })
    }

    /// Stops accepting connections, and waits for in-flight responses.
    pub async fn close(&self) {
        self.stop.cancel();
        self.serving.wait().await;
    }
}
