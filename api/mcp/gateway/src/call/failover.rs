//! Sends a call, and retries it or takes it to the next replica while it has certainly not run.
//! All attempts share one admission.

use std::sync::Arc;

use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_sessions::{Session, Slot};
use only1mcp_mcp_upstreams::{Connection, Replica, UpstreamError, UpstreamState};
use only1mcp_pipeline::Dispatchable;

use crate::call::run::{End, SentTo, exchange};
use crate::call::runner::CallRunner;
use crate::request::GatewayCall;

/// An admitted call on its way to the upstream.
pub(super) struct PendingCall<'a> {
    pub(super) runner: &'a Arc<CallRunner>,
    pub(super) call: &'a GatewayCall,
    /// `None` for a shared upstream.
    pub(super) session: Option<&'a Arc<Session>>,
    pub(super) dispatchable: &'a Dispatchable<'a>,
    pub(super) sent: &'a SentTo,
}

impl PendingCall<'_> {
    pub(super) async fn send(&self, slot: &Arc<Slot>) -> End {
        let mut retry = slot.state.request_retry(&self.runner.config);
        loop {
            let error = match self.send_once(slot).await {
                End::Failed(error) => error,
                End::Answered { error_code, .. }
                    if self.call.target.method.is_subscription()
                        && retry.wait_after_answer(error_code).await =>
                {
                    continue;
                }
                end => return end,
            };
            let request = self.sent.request.lock().take();
            let next = match request {
                Some((connection, _)) if self.is_safe_after(&error) => {
                    connection.wait_to_retry(&mut retry, error).await
                }
                // A handshake has had its own retries.
                _ => Err(error),
            };
            if let Err(error) = next {
                return End::Failed(error);
            }
        }
    }

    fn is_safe_after(&self, error: &UpstreamError) -> bool {
        let state = &self.sent.state;
        self.call.target.method.is_subscription()
            || match error {
                // The upstream has not read the request, unless it failed while doing so.
                UpstreamError::SessionLost { status } => !state.has_started() && *status < 500,
                // If the upstream has rejected it, its client decides what to do.
                _ => state.is_repeatable() && state.status().is_none(),
            }
    }

    async fn send_once(&self, slot: &Arc<Slot>) -> End {
        let state = &slot.state;
        if let Err(error) = state.check_circuit() {
            return End::Failed(error);
        }
        let end = if state.replicas.are_several() {
            Box::pin(self.send_to_any(slot)).await
        } else {
            self.send_to(slot, state.replicas.first(), self.runner.config.permit_wait_ms_max).await
        };
        if matches!(end, End::Failed(UpstreamError::BackingOff { .. })) && state.replicas.are_all_out() {
            state.suspect();
        }
        end
    }

    async fn send_to_any(&self, slot: &Arc<Slot>) -> End {
        slot.state.check_health();
        let (replicas, mut tried, mut last) = (&slot.state.replicas, Vec::new(), UpstreamError::TakenOut);
        for _ in 0..replicas.iter().count() {
            // A session's connection chooses its replica once. Without a session, each call does.
            let slot = if self.session.is_some() {
                slot.clone()
            } else {
                let Some(replica) = replicas.choose(&tried, false) else { break };
                tried.push(replica.id);
                slot.pinned_to(&replica)
            };
            last = match self.runner.pool.connect(&slot, self.session).await {
                Ok(connection) => match self.send_on(&slot, &connection).await {
                    End::Failed(error)
                        if error.is_outage()
                            && self.sent.state.is_repeatable()
                            && connection.leave_replica() =>
                    {
                        error
                    }
                    end => return end,
                },
                Err(error) if self.session.is_none() && error.depends_on_replica() => error,
                Err(error) => return End::Failed(error),
            };
        }
        End::Failed(last)
    }

    /// Gives up if the replica is taken out before it has the request.
    async fn send_on(&self, slot: &Arc<Slot>, connection: &Connection) -> End {
        // The calls at a hung replica keep its permits, so those behind them wait for the health check.
        let config = &self.runner.config;
        let wait_ms = config.permit_wait_ms_max + config.failover_ms_max();
        let may_leave = async {
            slot.state.replicas.taken_out(&connection.replica).await;
            self.sent.state.is_repeatable() && !connection.upstream.handling.stateful
        };
        tokio::select! {
            biased;
            true = may_leave => End::Failed(UpstreamError::TakenOut),
            end = self.send_to(slot, &connection.replica, wait_ms) => end,
        }
    }

    async fn send_to(&self, slot: &Arc<Slot>, replica: &Replica, permit_wait_ms: u64) -> End {
        let Some(_permit) = replica.permit(ms(permit_wait_ms)).await else { return End::Overloaded };
        exchange(self, slot).await
    }
}

impl SentTo {
    pub(super) fn record_timeout(&self, state: &Arc<UpstreamState>) {
        state.suspect();
        if let Some((connection, _)) = &*self.request.lock() {
            connection.record_timeout();
        }
    }
}
