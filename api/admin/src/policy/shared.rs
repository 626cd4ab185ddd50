//! The steps that the RPCs of the Policy service share.

use std::sync::Arc;

use only1mcp_analysis::view_of;
use only1mcp_domain::ids::TenantId;
use only1mcp_proto::admin as pb;

use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::records::applied_to_copy;

/// Authorizes the call's method in a tenant. A tenant that the change would create is accessible only to operators.
pub(super) fn authorize(
    core: &Core,
    call: &AdminCall,
    view: &View,
    tenant: &TenantId,
) -> Result<(), AdminError> {
    let is_to_come = call.identity.tenant.is_system() && !view.state.tenants.contains_key(tenant);
    core.authorize(call, view, if is_to_come { &call.identity.tenant } else { tenant })
}

/// Returns the view as `change` would leave it.
pub(super) async fn changed_view(
    core: &Arc<Core>,
    call: &AdminCall,
    view: &View,
    change: Option<pb::ApplyRequest>,
) -> Result<View, AdminError> {
    let Some(change) = change else { return Ok(view.clone()) };
    let (state, view) = (applied_to_copy(core, call, view, change).await?, view.clone());
    in_background(call, move |_| Ok(view_of(&view, state))).await
}

/// Runs slow work of a long read, whose place bounds how many there are.
pub(super) async fn off_thread<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, AdminError> {
    tokio::task::spawn_blocking(work).await.map_err(|_| AdminError::Stopped)
}
