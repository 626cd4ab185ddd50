//! gRPC face of the Policy service, and the steps that its methods share.

use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::policy_server::Policy;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status};

use super::{cases, lint, observed, rehearse};
use crate::background::in_background;
use crate::call::Call;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::records::applied_to_copy;

pub(crate) struct PolicyService(pub(crate) Arc<Core>);

impl Policy for PolicyService {
    type RehearsePolicyStream = ReceiverStream<Result<pb::RehearsePolicyResponse, Status>>;
    type SumObservedStream = ReceiverStream<Result<pb::SumObservedResponse, Status>>;

    async fn test_policy(
        &self,
        request: Request<pb::TestPolicyRequest>,
    ) -> Result<Response<pb::TestPolicyResponse>, Status> {
        let (call, message) = self.0.open("Policy/TestPolicy", request).await?;
        Ok(Response::new(Box::pin(cases::test(self.0.clone(), call, message)).await?))
    }

    async fn lint_policy(
        &self,
        request: Request<pb::LintPolicyRequest>,
    ) -> Result<Response<pb::LintPolicyResponse>, Status> {
        let (call, message) = self.0.open("Policy/LintPolicy", request).await?;
        Ok(Response::new(Box::pin(lint::lint(self.0.clone(), call, message)).await?))
    }

    async fn rehearse_policy(
        &self,
        request: Request<pb::RehearsePolicyRequest>,
    ) -> Result<Response<Self::RehearsePolicyStream>, Status> {
        let (call, message) = self.0.open("Policy/RehearsePolicy", request).await?;
        let parts = Box::pin(rehearse::rehearse(self.0.clone(), call, message)).await?;
        Ok(Response::new(ReceiverStream::new(parts)))
    }

    async fn sum_observed(
        &self,
        request: Request<pb::SumObservedRequest>,
    ) -> Result<Response<Self::SumObservedStream>, Status> {
        let (call, message) = self.0.open("Policy/SumObserved", request).await?;
        let parts = Box::pin(observed::sum(self.0.clone(), call, message)).await?;
        Ok(Response::new(ReceiverStream::new(parts)))
    }
}

/// Authorizes the call's method in a tenant. One that only the change creates is the operators' matter.
pub(super) fn authorize(core: &Core, call: &Call, view: &View, tenant: &TenantId) -> Result<(), AdminError> {
    let is_to_come = call.identity.tenant.is_system() && !view.state.tenants.contains_key(tenant);
    core.authorize(call, view, if is_to_come { &call.identity.tenant } else { tenant })
}

/// Returns the view as `change` would leave it.
pub(super) async fn changed_view(
    core: &Arc<Core>,
    call: &Call,
    view: &View,
    change: Option<pb::ApplyRequest>,
) -> Result<View, AdminError> {
    let Some(change) = change else { return Ok(view.clone()) };
    let (state, view) = (applied_to_copy(core, call, view, change).await?, view.clone());
    in_background(call, move |_| {
        let changed = state.records_changed_since(&view.state).into_iter().map(|(name, _)| name.tenant);
        let mut tenants: Vec<TenantId> = changed.collect();
        tenants.sort();
        tenants.dedup();
        // What `system` has, others share.
        let only = Some(&*tenants).filter(|tenants| !tenants.iter().any(TenantId::is_system));
        Ok(View { policy: Arc::new(view.policy.rebuild(&state, only)), state, now: view.now })
    })
    .await
}

/// Runs slow work of a long read, whose place bounds how many there are.
pub(super) async fn off_thread<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, AdminError> {
    tokio::task::spawn_blocking(work).await.map_err(|_| AdminError::Stopped)
}
