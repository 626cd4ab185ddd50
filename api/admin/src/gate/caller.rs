//! The checks that need only the head of a request: credential, tenant conditions and key scope.

use only1mcp_domain::decide::{CallContext, Reason, UnspecifiedContext};
use only1mcp_domain::model::Permission;
use only1mcp_domain::standing::CallerId;
use tonic::Request;

use crate::authority::RequiredAuthority;
use crate::call::{AdminCall, Identity};
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::public::PUBLIC_METHODS;

impl Core {
    /// Returns the caller of a request, if it may reach `method`.
    /// Errors: invalid credentials, or a refusal, which is recorded (P3).
    pub(crate) async fn enter(
        &self,
        method: &'static str,
        head: &Request<()>,
    ) -> Result<AdminCall, AdminError> {
        let call = self.authenticate(method, head).await?;
        if call.is_public && !PUBLIC_METHODS.contains(&method) {
            return Err(AdminError::AdminPortOnly);
        }
        let need = self.need(&call)?;
        if self.check_conditions(&call, &self.ports.cluster.view(), need).is_ok() {
            return Ok(call);
        }
        // Another node may have lifted the condition a moment ago. INVARIANT: P8
        let view = self.view(&call, None).await?;
        if self.check_conditions(&call, &view, need).is_err() {
            // The refusal names the method's permission, if it has one.
            self.authorize_need(&call, &view, &call.identity.tenant, need)?;
            self.authorize_caller(&call, &view, need)?;
        }
        Ok(call)
    }

    /// Checks everything about a caller but its permissions. Nothing is recorded.
    pub(crate) fn check_conditions(
        &self,
        call: &AdminCall,
        view: &View,
        need: &RequiredAuthority,
    ) -> Result<(), Reason> {
        check_standing(call, view)?;
        if *need == RequiredAuthority::OfGateway {
            return Ok(());
        }
        let mut question = self.question(call, view, &call.identity.tenant, &Permission::GlobalRead);
        if need.admits_scoped_keys() {
            let key = question.key.take().and_then(|id| view.state.api_keys.get(id));
            question.context.mfa |= key.is_some_and(|key| key.value.shows_second_factor());
            // Only a tool call names a project or a virtual server, and the gateway decides on that.
            let unknown = UnspecifiedContext { project: true, server: true, ..Default::default() };
            question.context.call = CallContext { unknown, lenient: true, ..Default::default() };
        }
        view.policy.may_ask(&question, &[])
    }

    /// Like [`Core::check_conditions`], but records the refusal of a valid credential.
    pub(crate) fn authorize_caller(
        &self,
        call: &AdminCall,
        view: &View,
        need: &RequiredAuthority,
    ) -> Result<(), AdminError> {
        let Err(reason) = self.check_conditions(call, view, need) else { return Ok(()) };
        check_standing(call, view).map_err(|reason| AdminError::Unauthenticated { reason })?;
        let tenant = &call.identity.tenant;
        // The event of a refusal always names a permission.
        let decision = self.record_refusal(call, view, tenant, &Permission::GlobalRead, reason);
        let (revision, tenant) = (view.policy.revision(), tenant.to_string());
        Err(AdminError::CallerRefused { reason, decision, revision, method: call.method, tenant })
    }
}

fn check_standing(call: &AdminCall, view: &View) -> Result<(), Reason> {
    let Identity { tenant, principal, key, .. } = &call.identity;
    view.policy.check_caller(CallerId { tenant, principal, key: key.as_ref() }, view.now)
}
