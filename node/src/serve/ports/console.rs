//! What the console needs of the node.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::extract::ConnectInfo;
use axum::http::{Extensions, StatusCode};
use axum::routing::any;
use only1mcp_admin::ports::SourceAddress;
use only1mcp_consensus::Handle;
use only1mcp_console::{Appearance, Console, ConsolePort, Origins, ROOT};
use only1mcp_domain::ids::TenantId;
use only1mcp_login::{Branding, ConsoleLogins, ConsoleSite};
use tonic::service::Routes;

use crate::config::{ConsolePortName, NodeConfig};
use crate::ctl::Api;
use crate::host::HostClock;
use crate::tls::ConnectionInfo;

const ELSEWHERE: &str =
    "The web console is not served on this port. Operators: see `console.port` in node.yaml.\n";

/// What each port serves at `/` and below `/console`.
pub struct ConsoleRoutes {
    pub http: Router,
    pub admin: Router,
}

/// The console calls the admin services of `admin`.
pub fn routes(config: &NodeConfig, handle: Handle, admin: Routes, logins: ConsoleLogins) -> ConsoleRoutes {
    let settings = config.console.clone().unwrap_or_default();
    let origins = Origins {
        public: settings.origin(),
        admin_port: (settings.port == ConsolePortName::Admin)
            .then(|| format!("https://{}", config.admin_address())),
    };
    let console = Console::new(
        Api::new(admin),
        Arc::new(NodeConsole { handle, http_origin: http_origin(config) }),
        logins,
        origins,
    );
    match settings.port {
        ConsolePortName::Http => ConsoleRoutes { http: console.router(), admin: elsewhere() },
        ConsolePortName::Admin => ConsoleRoutes { http: elsewhere(), admin: console.router() },
        ConsolePortName::None => ConsoleRoutes { http: elsewhere(), admin: elsewhere() },
    }
}

/// Where the login pages find the console.
pub fn site(config: &NodeConfig) -> ConsoleSite {
    let settings = config.console.clone().unwrap_or_default();
    ConsoleSite {
        is_on_http_port: settings.port == ConsolePortName::Http,
        origin: settings.origin().filter(|_| settings.port != ConsolePortName::None),
    }
}

fn http_origin(config: &NodeConfig) -> Option<String> {
    let (http, ip) = (&config.http, config.http.listen.ip());
    let address =
        http.advertise.clone().or_else(|| (!ip.is_unspecified()).then(|| http.listen.to_string()))?;
    let scheme = if http.tls.is_none() && ip.is_loopback() { "http" } else { "https" };
    Some(format!("{scheme}://{address}"))
}

fn elsewhere() -> Router {
    let paths = ["/".to_owned(), ROOT.to_owned(), format!("{ROOT}/"), format!("{ROOT}/{{*path}}")];
    paths.iter().fold(Router::new(), |router, path| {
        router.route(path, any(|| async { (StatusCode::NOT_FOUND, ELSEWHERE) }))
    })
}

struct NodeConsole {
    handle: Handle,
    http_origin: Option<String>,
}

impl ConsolePort for NodeConsole {
    fn now_ms(&self) -> u64 {
        HostClock.now_ms()
    }

    fn http_origin(&self) -> Option<String> {
        self.http_origin.clone()
    }

    fn appearance(&self, tenant: &str) -> Option<Appearance> {
        let branding = Branding::of(&self.handle.state(), &TenantId::new(tenant).ok()?)?;
        Some(Appearance::new(tenant, branding))
    }

    fn is_encrypted(&self, request: &Extensions) -> bool {
        request.get::<ConnectionInfo>().is_some_and(|connection| connection.encrypted)
    }

    fn source(&self, request: &Extensions) -> Option<IpAddr> {
        let on_http_port = request.get::<ConnectInfo<SocketAddr>>().map(|info| info.0.ip());
        on_http_port.or_else(|| request.get::<SourceAddress>().map(|source| source.0))
    }

    fn set_source(&self, request: &mut Extensions, source: IpAddr) {
        request.insert(SourceAddress(source));
    }

    fn set_authenticated(&self, response: &mut Extensions) {
        response.insert(only1mcp_network::SessionAccepted);
    }
}
