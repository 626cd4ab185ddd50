//! Checks whether a replica responds. The request belongs to no caller and no session, so a refusal counts as a response.

use std::sync::atomic::Ordering::{Relaxed, SeqCst};
use std::sync::{Arc, Weak};

use http::Method;
use http_body_util::BodyExt as _;
use only1mcp_domain::redact;
use only1mcp_mcp_protocol::json::{RawObject, request, string};
use only1mcp_mcp_runtime::ms;
use tokio::time::{Instant, sleep, timeout};

use super::upstream::UpstreamState;
use crate::balance::Replica;
use crate::connector::Connector;
use crate::error::UpstreamError;
use crate::http::{Wire, status_error};

impl UpstreamState {
    /// Starts or prolongs the health checks. Those of a single URL end when one passes.
    pub fn check_health(self: &Arc<Self>) {
        let Some(connector) = self.connector.get() else { return };
        for replica in self.replicas.iter().filter(|replica| !replica.url.is_empty()) {
            replica.is_wanted.store(true, Relaxed);
            if !replica.is_checked.swap(true, SeqCst) {
                let checks = keep_checking(Arc::downgrade(self), replica.clone(), connector.clone());
                connector.tasks.spawn(connector.stop.clone().run_until_cancelled_owned(checks));
            }
        }
    }

    fn record_check(&self, replica: &Replica, result: Result<(), UpstreamError>) {
        let (was_out, were_all_out) = (replica.is_out(), self.replicas.are_all_out());
        let (tenant, upstream, url) =
            (&self.upstream.tenant, &self.upstream.id, redact::address(&replica.url));
        match result {
            Ok(()) => {
                replica.check_passed();
                if were_all_out {
                    self.succeeded();
                }
                if was_out {
                    tracing::info!(%tenant, %upstream, url, "an upstream passes its health check again");
                }
            }
            Err(error) => {
                replica.check_failed(&error);
                self.replicas.check_failed.notify_waiters();
                if self.replicas.are_all_out() {
                    self.failed(&error);
                }
                if !was_out {
                    tracing::warn!(%tenant, %upstream, url, %error, "an upstream fails its health check");
                }
            }
        }
    }
}

/// Ends also when the upstream is changed, deleted or no longer used.
async fn keep_checking(state: Weak<UpstreamState>, replica: Arc<Replica>, connector: Connector) {
    let (config, mut wanted_at) = (&connector.config, Instant::now());
    while let Some(state) = state.upgrade() {
        if replica.is_wanted.swap(false, Relaxed) {
            wanted_at = Instant::now();
        }
        let client = state.profile.client(&connector.client);
        let wire = Wire::new(client, &replica.url, state.profile.clone(), config.clone(), 0);
        // Calls and sessions can keep a superseded state alive, with its former secrets.
        let is_due = wanted_at.elapsed() < ms(config.health_check_idle_ms)
            && !connector.is_superseded(&state.upstream);
        let Some(wire) = wire.ok().filter(|_| is_due) else {
            replica.forget();
            break;
        };
        let answers = replica.answers.load(Relaxed);
        // The first attempt may meet a connection that the server is closing.
        let twice = async { if check(&wire).await.is_ok() { Ok(()) } else { check(&wire).await } };
        let result =
            timeout(ms(config.health_check_ms_max), twice).await.unwrap_or(Err(UpstreamError::TimedOut));
        // A server that answers calls is working, however busy.
        state.record_check(&replica, if replica.answers.load(Relaxed) == answers { result } else { Ok(()) });
        let is_needed = state.replicas.are_several() || replica.is_out();
        drop((state, wire));
        sleep(ms(config.health_check_interval_ms)).await;
        if !is_needed && !replica.is_wanted.load(Relaxed) {
            break;
        }
    }
    replica.is_checked.store(false, SeqCst);
}

async fn check(wire: &Wire) -> Result<(), UpstreamError> {
    let response = if wire.profile.upstream.handling.openapi.is_empty() {
        wire.post(request(string("health-check"), "ping", RawObject::default().to_raw()).to_line()).await
    } else {
        wire.send_empty(Method::OPTIONS).await
    };
    let error = match response {
        Ok(mut response) => {
            // A server may send the headers of a stream and then hang.
            drop(response.body_mut().frame().await);
            status_error(&response)
        }
        Err(error) => error,
    };
    if error.is_outage() { Err(error) } else { Ok(()) }
}
