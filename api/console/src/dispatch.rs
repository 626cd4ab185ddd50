//! From an HTTP request to a response: session, route, handler, and the headers that every response gets.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::{any, get};
use http::Method;
use http::header::{self, HeaderName, HeaderValue};
use http::request::Parts;
use only1mcp_client::{AdminClient, Api};
use only1mcp_domain::ids::TenantId;
use only1mcp_proto::admin as pb;

use crate::error::ConsoleError;
use crate::params::Params;
use crate::port::ConsolePort;
use crate::reply::{Outcome, Reply};
use crate::session::Session;
use crate::visit::Visit;
use crate::{assets, layout, route};

/// The path of the console. Below it, `-/` is for assets and logins, and any other segment is a tenant.
pub const ROOT: &str = "/console";
/// The largest form. An OpenAPI document in an upstream's YAML is the largest field.
const FORM_BYTES_MAX: usize = 8 << 20;
/// How long a request is repeated while the cluster elects a leader.
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
/// Set by the script when it loads part of a page.
const FRAGMENT_HEADER: &str = "x-fragment";
/// Where the start page leads: the first of these that the caller may open.
const START_PAGES: [&str; 6] = ["overview", "cluster", "audit", "costs", "me/tools", "upstreams"];

const SECURITY_HEADERS: [(HeaderName, &str); 6] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; \
         form-action 'self'; frame-ancestors 'none'; base-uri 'none'",
    ),
    (header::X_FRAME_OPTIONS, "DENY"),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "same-origin"),
    (header::CACHE_CONTROL, "no-store"),
    (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
];

/// The console of one node.
pub struct Console {
    api: Api,
    port: Arc<dyn ConsolePort>,
}

impl Console {
    /// `api` leads to the node's admin services, and adds no credentials.
    pub fn new(api: Api, port: Arc<dyn ConsolePort>) -> Self {
        Self { api, port }
    }

    /// Returns the routes of `/` and of everything below [`ROOT`].
    pub fn router(self) -> Router {
        Router::new()
            .route("/", get(|| async { Redirect::to("/console/") }))
            .route(ROOT, any(serve))
            .route("/console/", any(serve))
            .route("/console/{*path}", any(serve))
            .with_state(Arc::new(self))
    }

    async fn respond(&self, request: Parts, body: Body) -> Result<Response, ConsoleError> {
        let path = request.uri.path().strip_prefix(ROOT).unwrap_or_default().trim_matches('/');
        let query = Params::parse(request.uri.query().unwrap_or_default().as_bytes());
        if let Some(name) = path.strip_prefix("-/assets/") {
            return assets::serve(name, &query).ok_or(ConsoleError::NotFound);
        }
        let (tenant, path) = path.split_once('/').unwrap_or((path, ""));
        if !tenant.is_empty() && TenantId::new(tenant).is_err() {
            return Err(ConsoleError::NotFound);
        }
        let session = Session::open(&request).ok_or(ConsoleError::Forbidden)?;
        let admin = self.client(&request, &session);
        let who_am_i =
            || async { admin.principals().who_am_i(pb::WhoAmIRequest { tenant: tenant.to_owned() }).await };
        let caller = admin.repeat(who_am_i).await?;
        // INVARIANT: P7
        if !tenant.is_empty() && tenant != caller.tenant && caller.permissions.is_empty() {
            return Err(ConsoleError::Forbidden);
        }
        let form = match request.method {
            Method::POST => read_form(body).await?,
            _ => Params::default(),
        };
        let mut visit = Visit {
            tenant: if tenant.is_empty() { caller.tenant.clone() } else { tenant.to_owned() },
            kinds: list_kinds(&admin, tenant).await?,
            admin,
            caller,
            now_ms: self.port.now_ms(),
            path: path.to_owned(),
            params: Params::default(),
            query,
            form,
            headers: request.headers.clone(),
            session,
            port: self.port.clone(),
            writes: 0.into(),
        };
        Ok(match handle(&mut visit, &request.method).await {
            Ok(reply) => reply.into_response(&visit),
            Err(error) if visit.headers.contains_key(FRAGMENT_HEADER) => {
                (error.status(), Reply::Fragment(error.callout()).into_response(&visit)).into_response()
            }
            Err(error) => Reply::Page(Box::new(error.page(&visit))).into_response(&visit),
        })
    }

    /// Returns a client whose calls carry the session's credentials, and the browser's address and name.
    fn client(&self, request: &Parts, session: &Session) -> AdminClient {
        let (port, source) = (self.port.clone(), self.port.source(&request.extensions));
        let authorization = session.authorization.clone();
        let user_agent = request.headers.get(header::USER_AGENT).cloned();
        let api = self.api.clone().with(move |call| {
            call.headers_mut().insert(header::AUTHORIZATION, authorization.clone());
            call.headers_mut().extend(user_agent.clone().map(|name| (header::USER_AGENT, name)));
            // The next page of a list may be requested from another node, or after a change.
            call.headers_mut().insert("x-pages", HeaderValue::from_static("newest"));
            if let Some(source) = source {
                port.set_source(call.extensions_mut(), source);
            }
        });
        AdminClient::new(api, RETRY_TIMEOUT)
    }
}

async fn serve(State(console): State<Arc<Console>>, request: Request) -> Response {
    let (request, body) = request.into_parts();
    let mut response = match Box::pin(console.respond(request, body)).await {
        Ok(response) => response,
        Err(error) => {
            (error.status(), axum::response::Html(layout::failure(&error).into_string())).into_response()
        }
    };
    for (name, value) in SECURITY_HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

async fn handle(visit: &mut Visit, method: &Method) -> Outcome {
    if visit.path.is_empty() {
        let start = START_PAGES.iter().find_map(|path| visit.link(path, &[]));
        return Reply::redirect(start.ok_or(ConsoleError::Forbidden)?, "");
    }
    let method = if method == Method::HEAD { &Method::GET } else { method };
    let (route, params) = route::find(method, &visit.path).ok_or(ConsoleError::NotFound)?;
    visit.params = params;
    if !route.is_open_to(visit, &visit.params) {
        return Err(ConsoleError::Forbidden);
    }
    (route.handler)(visit).await
}

/// Reads this node's state, which `WhoAmI` has just confirmed to be current.
async fn list_kinds(
    admin: &AdminClient,
    tenant: &str,
) -> Result<Vec<pb::list_kinds_response::Kind>, ConsoleError> {
    let consistency = pb::Consistency { level: pb::consistency::Level::Local.into(), ..Default::default() };
    let request = pb::ListKindsRequest { consistency: Some(consistency), tenant: tenant.to_owned() };
    Ok(admin.repeat(|| async { admin.records().list_kinds(request.clone()).await }).await?.kinds)
}

async fn read_form(body: Body) -> Result<Params, ConsoleError> {
    let too_large = |_| {
        let limit = FORM_BYTES_MAX >> 20;
        ConsoleError::Invalid(format!(
            "The form is incomplete, or larger than {limit} MiB. Use ctl for larger files."
        ))
    };
    Ok(Params::parse(&axum::body::to_bytes(body, FORM_BYTES_MAX).await.map_err(too_large)?))
}
