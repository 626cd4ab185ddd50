//! From an HTTP request to a response: session, route, handler, and the headers that every response gets.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::routing::{any, get};
use futures_util::StreamExt as _;
use http::Method;
use http::header::{self, HeaderName, HeaderValue};
use http::request::Parts;
use only1mcp_client::{AdminClient, Api, retry_pause};
use only1mcp_design::format;
use only1mcp_domain::ids::TenantId;
use only1mcp_login::{ConsoleLogins, SessionError};
use only1mcp_proto::admin as pb;
use only1mcp_text::period::ReportingCalendar;
use tokio::time::{Instant, sleep, timeout};
use tonic::{Code, Status};

use crate::context::Context;
use crate::error::ConsoleError;
use crate::login::{self, Notice};
use crate::origin::Origins;
use crate::params::{Params, with_query};
use crate::port::ConsolePort;
use crate::progress::Watch;
use crate::reply::{Outcome, Reply};
use crate::session::Session;
use crate::{assets, carried, expiry, layout, route, zone};

/// The path of the console. Below it, `-/` is for assets and logins, and any other segment is a tenant.
pub const ROOT: &str = "/console";
/// The largest form. LiteLLM's price map takes 8 MB in one.
const FORM_BYTES_MAX: usize = 16 << 20;
/// A parsed field takes about 40 times the memory of the shortest one that is sent.
const FORM_FIELDS_MAX: usize = 50_000;
/// How long a form may take to arrive.
const FORM_TIMEOUT: Duration = Duration::from_secs(60);
/// How long a request is repeated while the cluster elects a leader.
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
/// Set by the script when it loads part of a page.
pub(crate) const FRAGMENT_HEADER: &str = "x-fragment";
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
    pub(crate) port: Arc<dyn ConsolePort>,
    pub(crate) logins: ConsoleLogins,
    pub(crate) origins: Origins,
}

impl Console {
    /// `api` leads to the node's admin services, and adds no credentials.
    pub fn new(api: Api, port: Arc<dyn ConsolePort>, logins: ConsoleLogins, origins: Origins) -> Self {
        Self { api, port, logins, origins }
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
        if let Some(tenant) = path.strip_prefix("-/logo/") {
            return self.logins.logo(tenant, query.get("v")).ok_or(ConsoleError::NotFound);
        }
        if request.method == Method::POST && self.origins.is_cross_origin(&request) {
            return Err(ConsoleError::Csrf);
        }
        if path == "-/session" {
            return Box::pin(expiry::serve(self, &request)).await;
        }
        if let Some(step) = path.strip_prefix("-/") {
            return Box::pin(login::serve(self, &request, step, &query, body)).await;
        }
        let (tenant, path) = path.split_once('/').unwrap_or((path, ""));
        if !tenant.is_empty() && TenantId::new(tenant).is_err() {
            return Err(ConsoleError::NotFound);
        }
        if request.method == Method::GET
            && let Some(url) = crate::redaction::replacement(request.uri.path(), &query)
        {
            return Ok(Redirect::to(&url).into_response());
        }
        let to_login = |notice| login::redirect_to_login(self, &request, tenant, notice);
        let session = match Box::pin(self.authenticate(&request)).await {
            Ok(Some(session)) => session,
            Ok(None) => return to_login(None),
            Err(SessionError::Idle) => return to_login(Some(Notice::Idle)),
            Err(SessionError::Ended) => return to_login(Some(Notice::Ended)),
            Err(error @ SessionError::Unavailable) => return Err(error.into()),
        };
        let admin = self.client(&request, session.authorization.clone());
        let caller = match Self::who_am_i(&admin, tenant).await {
            Err(status) if status.code() == Code::Unauthenticated && session.has_cookie() => {
                return to_login(Some(Notice::Ended));
            }
            caller => caller?,
        };
        if !tenant.is_empty() && tenant != caller.tenant {
            // INVARIANT: P7
            if caller.permissions.is_empty() {
                return Ok(login::refuse_other_tenant(self, &request, tenant));
            }
            self.port.appearance(tenant).ok_or(ConsoleError::NotFound)?;
        }
        let cipher = self.logins.form_cipher(&format!("{tenant} {}/{}", caller.tenant, caller.principal))?;
        let mut form = Params::default();
        if request.method == Method::POST {
            form = read_form(body, FORM_BYTES_MAX).await?;
            session.check_form(&form)?;
            form = carried::decrypt(&form, &cipher, session.csrf_token())?;
            form = zone::resolve(&form).unwrap_or(form);
        } else if let Some(query) = zone::resolve(&query) {
            return Ok(Redirect::to(&with_query(request.uri.path(), query.iter())).into_response());
        }
        // Today and yesterday are the viewer's. Longer periods are those of the tenant's reports.
        let is_relative_day =
            ["period", "since"].iter().any(|name| ["today", "yesterday"].contains(&query.get(name)));
        let viewer = zone::of_viewer(&request.headers);
        let zone = viewer.iana_name().filter(|_| is_relative_day).unwrap_or(&caller.reporting_zone);
        let calendar = ReportingCalendar::new(zone, caller.fiscal_year_start);
        let progress_id = crate::widgets::random_id();
        let ctx = Context {
            // Pages name the zone that they use, and the tenant's form must stay reachable.
            calendar: calendar.unwrap_or(ReportingCalendar::UTC),
            tenant: if tenant.is_empty() { caller.tenant.clone() } else { tenant.to_owned() },
            kinds: list_kinds(&admin, tenant).await?,
            admin: admin.with_progress_id(&progress_id),
            progress_id,
            caller,
            now_ms: self.port.now_ms(),
            path: path.to_owned(),
            params: Params::default(),
            query,
            form,
            headers: request.headers.clone(),
            origin: self.origins.of_request(&request, self.port.is_encrypted(&request.extensions)),
            logins: self.logins.clone(),
            gateway_origin: self.origins.of_gateway(&request, self.port.is_encrypted(&request.extensions)),
            session,
            cipher,
            port: self.port.clone(),
            writes: 0.into(),
        };
        let watch = Watch::of(&ctx, &request.method);
        // With progress, the handler outlasts this function and its scope.
        let work = Box::pin(only1mcp_design::zone::scope(
            zone::of_viewer(&request.headers),
            answer(ctx, request.method.clone()),
        ));
        let mut response = match watch {
            Some(watch) => Box::pin(watch.respond(work)).await,
            None => work.await,
        };
        self.port.set_authenticated(response.extensions_mut());
        Ok(response)
    }

    pub(crate) async fn who_am_i(admin: &AdminClient, tenant: &str) -> Result<pb::WhoAmIResponse, Status> {
        let request = pb::WhoAmIRequest { tenant: tenant.to_owned(), consistency: None };
        admin.call(request).await
    }

    /// Returns a client whose calls carry `authorization`, and the browser's address and name. A client certificate is
    /// not passed on, because a browser would present it to any site's form.
    pub(crate) fn client(&self, request: &Parts, authorization: HeaderValue) -> AdminClient {
        let (port, source) = (self.port.clone(), self.port.source(&request.extensions));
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
    let zone = zone::of_viewer(&request.headers);
    let mut response =
        match only1mcp_design::zone::scope(zone, Box::pin(console.respond(request, body))).await {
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

async fn answer(mut ctx: Context, method: Method) -> Response {
    let mut response = match handle(&mut ctx, &method).await {
        Ok(reply) => within_session(reply, &ctx.session).into_response(&ctx),
        Err(error) if ctx.headers.contains_key(FRAGMENT_HEADER) => {
            (error.status(), Reply::Fragment(error.callout()).into_response(&ctx)).into_response()
        }
        Err(error) => Reply::Page(Box::new(error.page(&ctx))).into_response(&ctx),
    };
    ctx.session.record_activity(response.headers_mut());
    response
}

async fn handle(ctx: &mut Context, method: &Method) -> Outcome {
    if ctx.path.is_empty() {
        let start = START_PAGES.iter().find_map(|path| ctx.link(path, &[]));
        return Reply::redirect(start.ok_or(ConsoleError::Forbidden)?, "");
    }
    let method = if method == Method::HEAD { &Method::GET } else { method };
    let (route, params) = route::find(method, &ctx.path).ok_or(ConsoleError::NotFound)?;
    ctx.params = params;
    if !route.is_open_to(ctx, &ctx.params) {
        return Err(ConsoleError::Forbidden);
    }
    let ctx: &Context = ctx;
    if *method != Method::GET {
        return (route.handler)(ctx).await;
    }
    // A GET changes nothing, so the whole page is repeated while the cluster elects a leader.
    let until = Instant::now() + ctx.admin.timeout;
    loop {
        match (route.handler)(ctx).await {
            Err(ConsoleError::Api(status)) if status.code() == Code::Unavailable => {
                sleep(retry_pause(&status, until).ok_or(status)?).await;
            }
            outcome => return outcome,
        }
    }
}

/// Reads this node's state, which `WhoAmI` has just confirmed to be current.
async fn list_kinds(
    admin: &AdminClient,
    tenant: &str,
) -> Result<Vec<pb::list_kinds_response::Kind>, ConsoleError> {
    let consistency = pb::Consistency { level: pb::consistency::Level::Local.into(), ..Default::default() };
    let request = pb::ListKindsRequest { consistency: Some(consistency), tenant: tenant.to_owned() };
    Ok(admin.call(request).await?.kinds)
}

fn within_session(reply: Reply, session: &Session) -> Reply {
    match (reply, session.stream_time()) {
        (Reply::Rows(rows), Some(time)) => Reply::Rows(rows.take_until(sleep(time)).boxed()),
        (reply, _) => reply,
    }
}

pub(crate) async fn read_form(body: Body, bytes_max: usize) -> Result<Params, ConsoleError> {
    let form = timeout(FORM_TIMEOUT, axum::body::to_bytes(body, bytes_max)).await.ok().and_then(Result::ok);
    let form = form.ok_or_else(|| {
        let limit = format::bytes(bytes_max as u64);
        ConsoleError::Invalid(format!(
            "The form is incomplete, or larger than {limit}. Use ctl for larger files."
        ))
    })?;
    if form.split(|byte| *byte == b'&').nth(FORM_FIELDS_MAX).is_some() {
        return Err(ConsoleError::Invalid(format!(
            "The form has more than {FORM_FIELDS_MAX} fields. Use ctl for larger records."
        )));
    }
    // Browsers submit each line break as CRLF.
    Ok(Params::parse(&form)
        .iter()
        .map(|(name, text)| (name.to_owned(), text.replace("\r\n", "\n")))
        .collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn form_fields_max() {
        for (fields, fits) in [(FORM_FIELDS_MAX, true), (FORM_FIELDS_MAX + 1, false)] {
            let body = Body::from(["a"].repeat(fields).join("&"));
            assert_eq!(read_form(body, FORM_BYTES_MAX).await.is_ok(), fits);
        }
    }
}
