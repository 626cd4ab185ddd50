//! What the console needs of the node.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::extract::ConnectInfo;
use axum::http::Extensions;
use only1mcp_admin::ports::SourceAddress;
use only1mcp_consensus::Handle;
use only1mcp_console::{Appearance, Console, ConsolePort};
use only1mcp_domain::ids::TenantId;
use tonic::service::Routes;

use crate::ctl::Api;
use crate::host::HostClock;

/// Returns the console's routes, which call the admin services of `admin`.
pub fn router(handle: Handle, admin: Routes) -> Router {
    Console::new(Api::new(admin), Arc::new(NodeConsole { handle })).router()
}

struct NodeConsole {
    handle: Handle,
}

impl ConsolePort for NodeConsole {
    fn now_ms(&self) -> u64 {
        HostClock.now_ms()
    }

    fn appearance(&self, tenant: &str) -> Option<Appearance> {
        let (state, id) = (self.handle.state(), TenantId::new(tenant).ok()?);
        let tenant = &state.tenants.get(&id)?.value;
        let name = tenant.branding.as_ref().map(|branding| &branding.display_name);
        Some(Appearance {
            name: name.filter(|name| !name.is_empty()).unwrap_or(&tenant.name).clone(),
            color: state.login_policy(&id).map(|policy| policy.colour.clone()).unwrap_or_default(),
            logo_url: None,
        })
    }

    fn source(&self, request: &Extensions) -> Option<IpAddr> {
        let on_http_port = request.get::<ConnectInfo<SocketAddr>>().map(|info| info.0.ip());
        on_http_port.or_else(|| request.get::<SourceAddress>().map(|source| source.0))
    }

    fn set_source(&self, request: &mut Extensions, source: IpAddr) {
        request.insert(SourceAddress(source));
    }
}
