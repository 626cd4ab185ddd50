//! Serves the page and the installers with a tenant's address in them.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use axum::routing::get;
use http::StatusCode;
use http::header::{CACHE_CONTROL, X_CONTENT_TYPE_OPTIONS};
use only1mcp_design::{THEME_COOKIE, theme};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::TenantId;

use super::clients::{Clients, checksums};
use super::view::{self, Content};
use crate::answer::{Answer, see_other};
use crate::branding::Branding;
use crate::http_request::HttpRequest;
use crate::page::Page;
use crate::routes::Logins;
use crate::site::Site;
use crate::store::LoginStore;

const NO_TENANT: &str = "Use your tenant's address, /t/TENANT/start. An administrator can give it to you.\n";

/// What the page needs of the node's configuration.
pub struct StartOptions {
    pub clients_dir: Option<PathBuf>,
    /// Whether the HTTP port has TLS.
    pub has_tls: bool,
}

struct StartPage {
    store: Arc<LoginStore>,
    clients: Arc<Clients>,
    has_tls: bool,
}

/// What anybody may learn of a tenant.
struct PublicTenant {
    id: TenantId,
    /// `https://HOST/t/TENANT`, without a character that ends a quoted string.
    address: String,
    /// `None` unless the tenant has a public address. As on the login pages, others look like tenants that do not exist.
    site: Option<Site>,
}

impl Logins {
    pub fn start_router(&self, StartOptions { clients_dir, has_tls }: StartOptions) -> Router {
        let start = StartPage { store: self.store.clone(), clients: Clients::new(clients_dir), has_tls };
        let installer = |text| get(move |start, tenant, request| installer(start, tenant, request, text));
        Router::new()
            .route("/start", get(by_domain))
            .route("/t/{tenant}", get(redirect))
            .route("/t/{tenant}/", get(redirect))
            .route("/t/{tenant}/start/", get(redirect))
            .route("/t/{tenant}/start", get(show))
            .route("/t/{tenant}/install.sh", installer(include_str!("install.sh")))
            .route("/t/{tenant}/install.ps1", installer(include_str!("install.ps1")))
            .route("/t/{tenant}/clients/{name}", get(download))
            .with_state(Arc::new(start))
    }
}

impl StartPage {
    fn tenant(&self, tenant: &str, request: &HttpRequest) -> Result<PublicTenant, Answer> {
        let id = TenantId::new(tenant).map_err(|_| text(StatusCode::NOT_FOUND, NO_TENANT))?;
        let site = self.store.site(tenant, request).ok().or_else(|| {
            let (state, now) = self.store.port.state();
            let address = state.public_address(&id)?;
            Site::new(state, now, &id, &address)
        });
        let address = match &site {
            Some(site) if site.state.is_active(&id) != Some(true) => {
                return Err(site.refused_for(Reason::TenantSuspended));
            }
            Some(site) => site.issuer.clone(),
            // Beyond loopback, a port without TLS is behind a proxy that has it.
            None if !self.has_tls && is_loopback(&request.host) => format!("http://{}/t/{id}", request.host),
            None => format!("https://{}/t/{id}", request.host),
        };
        // Configured addresses too may have characters that a shell would act on.
        let host = address.split_once("://").and_then(|(_, rest)| rest.strip_suffix(&format!("/t/{id}")));
        let is_plain = |one: char| one.is_ascii_alphanumeric() || ":._-[]".contains(one);
        if !host.is_some_and(|host| !host.is_empty() && host.chars().all(is_plain)) {
            return Err(text(StatusCode::BAD_REQUEST, "The gateway's address is not a valid host name.\n"));
        }
        Ok(PublicTenant { id, address, site })
    }
}

fn without_port(host: &str) -> &str {
    host.rsplit_once(':').filter(|(_, port)| !port.ends_with(']')).map_or(host, |(name, _)| name)
}

fn is_loopback(host: &str) -> bool {
    let name = without_port(host).trim_matches(['[', ']']);
    name == "localhost" || name.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

fn text(status: StatusCode, text: impl Into<String>) -> Answer {
    (status, [(CACHE_CONTROL, "no-store"), (X_CONTENT_TYPE_OPTIONS, "nosniff")], text.into()).into_response()
}

fn to_page(tenant: Option<&TenantId>) -> Answer {
    tenant.map_or_else(|| text(StatusCode::NOT_FOUND, NO_TENANT), |id| see_other(&format!("/t/{id}/start")))
}

async fn redirect(Path(tenant): Path<String>) -> Answer {
    to_page(TenantId::new(&tenant).ok().as_ref())
}

async fn by_domain(State(start): State<Arc<StartPage>>, request: HttpRequest) -> Answer {
    let policy = start.store.port.policy().policy;
    to_page(policy.tenant_by_domain(without_port(&request.host)).as_deref())
}

async fn show(
    State(start): State<Arc<StartPage>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let PublicTenant { id, address, site } = start.tenant(&tenant, &request)?;
    let clients = start.clients.list().await;
    let can_log_in = site.as_ref().is_some_and(|site| !site.providers.is_empty());
    let branding = site.and_then(|site| Branding::of(&site.state, &id)).unwrap_or_default();
    let page = Page::new(&id, branding, request.cookie(THEME_COOKIE).and_then(theme), view::TITLE);
    let content = Content { address: &address, can_log_in, clients: &clients };
    Ok(page.markup(content.render()).script(include_str!("copy.js")).done())
}

async fn installer(
    State(start): State<Arc<StartPage>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
    script: &'static str,
) -> Result<Answer, Answer> {
    let address = start.tenant(&tenant, &request)?.address;
    let checksums = checksums(&start.clients.list().await);
    Ok(text(StatusCode::OK, script.replace("@CHECKSUMS@", &checksums).replace("@ADDRESS@", &address)))
}

async fn download(
    State(start): State<Arc<StartPage>>,
    Path((tenant, name)): Path<(String, String)>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    start.tenant(&tenant, &request)?;
    let clients = start.clients.list().await;
    Ok(match clients.iter().find(|client| client.name == name) {
        Some(client) => start.clients.send(client.clone()),
        None if name == "SHA256SUMS" => text(StatusCode::OK, checksums(&clients)),
        None => text(StatusCode::NOT_FOUND, "This node has no such client.\n"),
    })
}
