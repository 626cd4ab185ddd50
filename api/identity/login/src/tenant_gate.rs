//! Applies a tenant's status and conditions to pages, as they apply to calls.

use only1mcp_domain::decide::{Action, CallContext, Context, Reason, Request, UnspecifiedContext};
use only1mcp_domain::model::{ApiKey, Permission};

use crate::LoginPort;
use crate::answer::Answer;
use crate::http_request::HttpRequest;
use crate::site::Site;
use crate::store::LoginStore;

pub(crate) fn check_tenant(port: &dyn LoginPort, key: &ApiKey, request: &HttpRequest) -> Result<(), Reason> {
    let (view, tenant) = (port.policy(), &key.tenant);
    // A page names no project and no virtual server.
    let unknown = UnspecifiedContext { project: true, server: true, ..Default::default() };
    let context = Context {
        now: view.now,
        ip: request.source,
        mfa: key.shows_second_factor(),
        project: None,
        server: None,
        zones: port.zones(),
        call: CallContext { unknown, lenient: true, ..Default::default() },
    };
    let action = Action::Administer(&Permission::GlobalRead);
    let question =
        Request { tenant, caller_tenant: tenant, principal: &key.principal, key: None, action, context };
    view.policy.may_ask(&question, &[])
}

impl LoginStore {
    /// Like [`LoginStore::site`], for a step of a login.
    pub(crate) fn active_site(&self, tenant: &str, request: &HttpRequest) -> Result<Site, Answer> {
        let site = self.site(tenant, request)?;
        match site.state.is_active(&site.tenant.id) {
            Some(true) => Ok(site),
            _ => Err(site.refused_for(Reason::TenantSuspended)),
        }
    }
}

impl Site {
    pub(crate) fn refused_for(&self, reason: Reason) -> Answer {
        self.refused(&format!("This is refused ({}): {}.", reason.code(), reason.ask()))
    }
}
