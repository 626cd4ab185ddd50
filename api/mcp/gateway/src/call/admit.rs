//! Has a call admitted by the pipeline, and turns a refusal into its JSON-RPC answer.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::decide::{Hints, Reason};
use only1mcp_domain::model::Upstream;
use only1mcp_inspection::Schema;
use only1mcp_mcp_protocol::json::{RpcError, code};
use only1mcp_mcp_runtime::Lifecycle;
use only1mcp_mcp_sessions::EndReason;
use only1mcp_pipeline::{Accepted, ArgumentChanges, NotAdmitted, Protocol};

use crate::call::arguments::{correctable_refusal, input_schema, inspected_uri};
use crate::call::run::Attempt;
use crate::call::runner::CallRunner;
use crate::catalog::Catalog;
use crate::metrics::Metrics;
use crate::ports::Admission;
use crate::request::GatewayCall;

/// The object-safe form of [`Admission`]. It spans routing and admission, so the compiled route keeps its type without
/// making the gateway generic, at the cost of one boxed future per call.
pub(crate) trait Admitter: Send + Sync {
    /// Errors: how the attempt ended instead.
    fn admit_call<'a>(
        &'a self,
        runner: &'a Arc<CallRunner>,
        call: &'a GatewayCall,
    ) -> BoxFuture<'a, Result<Accepted<'a>, Attempt>>;
}

impl<A: Admission> Admitter for A {
    fn admit_call<'a>(
        &'a self,
        runner: &'a Arc<CallRunner>,
        call: &'a GatewayCall,
    ) -> BoxFuture<'a, Result<Accepted<'a>, Attempt>> {
        Box::pin(async move {
            let (caller, target) = (&call.caller, &call.target);
            // A call that is not allowed is refused for that reason.
            if target.params.source("inputResponses").is_some()
                && runner.policy.may_call(caller, &target.item)
                && let Err(refused) = runner.check_input_responses(caller, &target.item, &target.params).await
            {
                return Err(Attempt::Over((correctable_refusal(call, &refused), Err(refused.reason))));
            }
            let (protocol, received) =
                (Mcp { catalog: &runner.catalog, lifecycle: &runner.lifecycle, call }, call.as_received());
            let admitted = runner.pipeline.admit(self, &protocol, &received).await;
            admitted.map_err(|why| not_admitted(&runner.metrics, call, why))
        })
    }
}

struct Mcp<'a> {
    catalog: &'a Arc<Catalog>,
    lifecycle: &'a Lifecycle,
    call: &'a GatewayCall,
}

impl Protocol for Mcp<'_> {
    fn is_draining(&self) -> bool {
        self.call.is_leaving || self.lifecycle.calls.is_closed()
    }

    async fn awaits_pin_approval(&self, upstream: &Arc<Upstream>) -> bool {
        let catalog = self.catalog;
        let Some(list) = catalog.pinned_list(self.call.target.method, upstream) else { return false };
        Box::pin(catalog.awaits_pin_approval(self.call, upstream, list)).await
    }

    async fn hints(&self, upstream: &Arc<Upstream>) -> Option<Hints> {
        self.catalog.hints_for_call(self.call, upstream).await
    }

    async fn input_schema(
        &self,
        upstream: &Arc<Upstream>,
        may_fetch: bool,
    ) -> Result<Option<Arc<Schema>>, &'static str> {
        input_schema(self.catalog, self.call, upstream, may_fetch).await
    }

    fn protected_values(&self) -> Option<only1mcp_pipeline::FindProtected> {
        None
    }

    fn inspected_uri(&self) -> Option<Box<str>> {
        inspected_uri(&self.call.target)
    }

    fn earlier_changes(&self) -> Option<&ArgumentChanges> {
        self.call.client.earlier_changes()
    }

    fn policy_version(&self) -> u64 {
        self.call.session.as_ref().map_or(0, |session| session.policy_version())
    }

    /// A client that disconnects before its answer began cannot resume it, so the call need not wait for admission. An
    /// admitted call continues in any case.
    async fn abandoned(&self) -> Reason {
        tokio::select! {
            ended = self.call.flight.ended() => match ended {
                EndReason::ByClient { .. } => Reason::Withdrawn,
                EndReason::SessionClosed => Reason::SessionClosed,
                EndReason::AuthorityLost => Reason::RevokedInFlight,
                EndReason::Shutdown => Reason::Draining,
            },
            () = self.call.sink.abandoned() => Reason::Withdrawn,
        }
    }
}

fn not_admitted(metrics: &Metrics, call: &GatewayCall, why: NotAdmitted) -> Attempt {
    match why {
        NotAdmitted::Refused(refused) => {
            metrics.not_admitted(call.caller.tenant.as_str(), refused.reason);
            let answer = match refused.reason {
                Reason::InvalidArguments | Reason::PlaceholderNotAllowed => {
                    correctable_refusal(call, &refused)
                }
                Reason::UpstreamUnknown if call.target.is_ambiguous => {
                    let mut error = RpcError::refused(&refused);
                    error.message += ". The apps of several upstreams use this name: connect to a virtual server for the app's upstream alone";
                    error.to_response(Some(&call.id.raw)).into()
                }
                _ => RpcError::refused(&refused).to_response(Some(&call.id.raw)).into(),
            };
            Attempt::Over((answer, Err(refused.reason)))
        }
        NotAdmitted::Abandoned(reason, refused) => {
            metrics.refused();
            let error = match reason {
                Reason::Withdrawn => RpcError::new(code::CANCELLED, "cancelled by the client"),
                _ => RpcError::refused(&refused),
            };
            Attempt::Over((error.to_response(Some(&call.id.raw)).into(), Err(Reason::Withdrawn)))
        }
        NotAdmitted::NeedsApproval(needed) => {
            metrics.not_admitted(call.caller.tenant.as_str(), needed.refused.reason);
            Attempt::NeedsApproval(needed)
        }
    }
}
