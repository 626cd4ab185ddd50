//! Has a call admitted by the pipeline, and turns a refusal into its JSON-RPC answer.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::decide::{ActiveRule, Hints, Reason};
use only1mcp_domain::model::Upstream;
use only1mcp_inspection::Schema;
use only1mcp_pipeline::{Accepted, ArgumentChanges, NotAdmitted, Protocol};

use crate::call::{Attempt, GatewayCall};
use crate::dispatch::Dispatcher;
use crate::inspection::{correctable_refusal, input_schema, inspected_uri};
use crate::json::{RpcError, code};
use crate::ports::{Admission, CallerInfo};
use crate::protocol::split_name;
use crate::session::EndReason;

/// The object-safe form of [`Admission`]. It spans routing and admission, so the compiled route keeps its type without
/// making the gateway generic, at the cost of one boxed future per call.
pub(crate) trait Admitter: Send + Sync {
    /// Errors: how the attempt ended instead.
    fn admit_call<'a>(
        &'a self,
        dispatcher: &'a Arc<Dispatcher>,
        call: &'a GatewayCall,
    ) -> BoxFuture<'a, Result<Accepted<'a>, Attempt>>;

    /// Returns the inspection rules for the caller's calls of `item`.
    fn rules_for(&self, caller: &CallerInfo, item: &str) -> Vec<Arc<ActiveRule>>;
}

impl<A: Admission> Admitter for A {
    fn admit_call<'a>(
        &'a self,
        dispatcher: &'a Arc<Dispatcher>,
        call: &'a GatewayCall,
    ) -> BoxFuture<'a, Result<Accepted<'a>, Attempt>> {
        Box::pin(async move {
            let (caller, target) = (&call.caller, &call.target);
            // A call that is not allowed is refused for that reason.
            if target.params.source("inputResponses").is_some()
                && dispatcher.policy.may_call(caller, &target.item)
                && let Err(refused) =
                    dispatcher.check_input_responses(caller, &target.item, &target.params).await
            {
                return Err(Attempt::Over((correctable_refusal(call, &refused), Err(refused.reason))));
            }
            let (protocol, received) = (Mcp { dispatcher, call }, call.as_received());
            let admitted = dispatcher.pipeline.admit(self, &protocol, &received).await;
            admitted.map_err(|why| not_admitted(dispatcher, call, why))
        })
    }

    fn rules_for(&self, caller: &CallerInfo, item: &str) -> Vec<Arc<ActiveRule>> {
        let route = split_name(item).and_then(|(upstream, _)| self.route(caller, &upstream, item));
        route.map(|route| self.inspection_rules(&route.compiled, caller)).unwrap_or_default()
    }
}

struct Mcp<'a> {
    dispatcher: &'a Arc<Dispatcher>,
    call: &'a GatewayCall,
}

impl Protocol for Mcp<'_> {
    fn is_draining(&self) -> bool {
        self.call.is_leaving || self.dispatcher.lifecycle.calls.is_closed()
    }

    async fn awaits_pin_approval(&self, upstream: &Arc<Upstream>) -> bool {
        let catalog = &self.dispatcher.catalog;
        let Some(list) = catalog.pinned_list(self.call.target.method, upstream) else { return false };
        Box::pin(catalog.awaits_pin_approval(self.call, upstream, list)).await
    }

    async fn hints(&self, upstream: &Arc<Upstream>) -> Option<Hints> {
        self.dispatcher.catalog.hints_for_call(self.call, upstream).await
    }

    async fn input_schema(
        &self,
        upstream: &Arc<Upstream>,
        may_fetch: bool,
    ) -> Result<Option<Arc<Schema>>, &'static str> {
        input_schema(self.dispatcher, self.call, upstream, may_fetch).await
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

fn not_admitted(dispatcher: &Dispatcher, call: &GatewayCall, why: NotAdmitted) -> Attempt {
    match why {
        NotAdmitted::Refused(refused) => {
            dispatcher.metrics.not_admitted(call.caller.tenant.as_str(), refused.reason);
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
            dispatcher.metrics.refused();
            let error = match reason {
                Reason::Withdrawn => RpcError::new(code::CANCELLED, "cancelled by the client"),
                _ => RpcError::refused(&refused),
            };
            Attempt::Over((error.to_response(Some(&call.id.raw)).into(), Err(Reason::Withdrawn)))
        }
        NotAdmitted::NeedsApproval(needed) => {
            dispatcher.metrics.not_admitted(call.caller.tenant.as_str(), needed.refused.reason);
            Attempt::NeedsApproval(needed)
        }
    }
}
