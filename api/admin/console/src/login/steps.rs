//! The requests of a login and a logout.

use axum::body::Body;
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use http::header::REFERER;
use http::request::Parts;
use http::{Method, StatusCode};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::secret;
use only1mcp_login::{ConsoleReturn, SessionError};
use tonic::Code;
use url::{Position, Url};

use super::page::{LoginPage, Notice};
use super::target::Target;
use crate::cookie::Cookie;
use crate::dispatch::{Console, ROOT, read_form};
use crate::error::ConsoleError;
use crate::origin::{header, host};
use crate::params::Params;
use crate::session::{bearer_header, check_token, is_background};
use crate::widgets::random_id;

/// These forms are read before anybody is authenticated.
const FORM_BYTES_MAX: usize = 16 << 10;

type Answer = Result<Response, ConsoleError>;

/// Serves `/console/-/STEP`.
pub(crate) async fn serve(
    console: &Console,
    request: &Parts,
    step: &str,
    query: &Params,
    body: Body,
) -> Answer {
    match (request.method.as_str(), step) {
        ("GET" | "HEAD", "login") => {
            let (target, notice) = (Target::of(query), Notice::parse(query.get("notice")));
            Ok(show(console, request, LoginPage { target, notice, key_error: "" }, StatusCode::OK))
        }
        ("POST", "login") => with_key(console, request, &read_form(body, FORM_BYTES_MAX).await?).await,
        ("GET", "provider") => Ok(to_provider(console, request, query)),
        ("GET", "callback") => with_code(console, request, query.get("code")).await,
        ("POST", "logout") => log_out(console, request, &read_form(body, FORM_BYTES_MAX).await?).await,
        _ => Err(ConsoleError::NotFound),
    }
}

/// Answers a request without a valid session. The login leads back to its page, or to the page of its form.
pub(crate) fn redirect_to_login(
    console: &Console,
    request: &Parts,
    tenant: &str,
    notice: Option<Notice>,
) -> Answer {
    if is_background(request) {
        return Err(ConsoleError::NoSession);
    }
    // An operator may be on another tenant's page, and logs in to its own.
    let previous = console.stored_session(request).map(|session| session.tenant);
    let previous = previous.filter(|own| tenant.is_empty() || own == TenantId::system().as_str());
    let target = Target::new(previous.as_deref().unwrap_or(tenant), &wanted_page(request));
    Ok(to_login(&target, notice))
}

/// Answers a member of another tenant with the login of this one.
pub(crate) fn refuse_other_tenant(console: &Console, request: &Parts, tenant: &str) -> Response {
    let target = Target::new(tenant, &wanted_page(request));
    let page = LoginPage { target, notice: Some(Notice::OtherTenant), key_error: "" };
    show(console, request, page, StatusCode::FORBIDDEN)
}

fn wanted_page(request: &Parts) -> String {
    if request.method != Method::POST {
        return request.uri.path_and_query().map(ToString::to_string).unwrap_or_default();
    }
    let form_page = Url::parse(header(request, REFERER.as_str()));
    form_page.map(|url| url[Position::BeforePath..Position::AfterQuery].to_owned()).unwrap_or_default()
}

fn to_login(target: &Target, notice: Option<Notice>) -> Response {
    Redirect::to(&target.url("login", &[("notice", notice.map_or("", Notice::name))])).into_response()
}

fn is_secure(console: &Console, request: &Parts) -> bool {
    console.port.is_encrypted(&request.extensions) || console.origins.is_https(request)
}

/// Returns the browser's secret, or a new one. All its tabs share it, so that several can log in at once.
fn browser_secret(request: &Parts) -> String {
    Cookie::LOGIN.get(&request.headers).map_or_else(random_id, str::to_owned)
}

fn show(console: &Console, request: &Parts, mut page: LoginPage<'_>, status: StatusCode) -> Response {
    if page.target.tenant.is_empty() {
        let domain = host(request).split(':').next().unwrap_or_default();
        page.target.tenant = console.logins.tenant_by_domain(domain).unwrap_or_default();
    }
    let secret = browser_secret(request);
    let mut response = (status, Html(page.render(console, request, &secret).into_string())).into_response();
    Cookie::LOGIN.set(response.headers_mut(), &secret, is_secure(console, request));
    response
}

async fn with_key(console: &Console, request: &Parts, form: &Params) -> Answer {
    let refuse = |notice: Option<Notice>, key_error: &str| {
        let page = LoginPage { target: Target::of(form), notice, key_error };
        Ok(show(console, request, page, StatusCode::FORBIDDEN))
    };
    if check_token(form, Cookie::LOGIN.get(&request.headers).unwrap_or_default()).is_err() {
        return refuse(Some(Notice::Stale), "");
    }
    let key = form.get("key");
    let Some(authorization) = secret::parse_key(key).and_then(|_| bearer_header(key)) else {
        return refuse(None, "This is not a complete API key. A key starts with o1_.");
    };
    let caller = match Console::who_am_i(&console.client(request, authorization), "").await {
        Ok(caller) => caller,
        Err(status) if status.code() == Code::Unauthenticated => {
            return refuse(None, &crate::reasons::sentence(&only1mcp_client::error_code(&status)));
        }
        Err(status) => return Err(status.into()),
    };
    let is_secure = is_secure(console, request);
    let session = console.logins.start_with_key((&caller.tenant, &caller.principal), key, is_secure)?;
    Ok(enter(console, request, &session, &Target::of(form).destination(&caller.tenant), is_secure).await)
}

fn to_provider(console: &Console, request: &Parts, query: &Params) -> Response {
    let (target, secret) = (Target::of(query), browser_secret(request));
    let options = console.logins.options(&target.tenant);
    let provider = options.providers.iter().find(|provider| provider.id == query.get("provider"));
    let start = provider.and_then(|provider| {
        let origin = console.origins.of_login(host(request), &options, provider)?;
        let back = ConsoleReturn {
            callback: format!("{origin}{ROOT}/-/callback"),
            page: target.destination(&target.tenant),
        };
        Some((console.logins.login_url(&target.tenant, &provider.id, back, &secret)?, origin))
    });
    let Some((url, origin)) = start else { return to_login(&target, None) };
    let mut response = Redirect::to(&url).into_response();
    Cookie::LOGIN.set(response.headers_mut(), &secret, origin.starts_with("https://"));
    response
}

async fn with_code(console: &Console, request: &Parts, code: &str) -> Answer {
    let stale = || Ok(to_login(&Target::default(), Some(Notice::Stale)));
    let Some(secret) = Cookie::LOGIN.get(&request.headers) else { return stale() };
    match console.logins.redeem(code, secret, &console.browser(request)).await {
        Ok((session, back)) => {
            Ok(enter(console, request, &session, &back.page, back.callback.starts_with("https://")).await)
        }
        Err(SessionError::Idle | SessionError::Ended) => stale(),
        Err(error @ SessionError::Unavailable) => Err(error.into()),
    }
}

/// Replaces the browser's session, and leads to `page`.
async fn enter(console: &Console, request: &Parts, session: &str, page: &str, is_secure: bool) -> Response {
    if let Some(previous) = console.stored_session(request) {
        // If this fails, the login that nobody holds any longer expires by itself.
        let _ = console.logins.log_out(&previous, &console.browser(request)).await;
    }
    let mut response = Redirect::to(page).into_response();
    Cookie::SESSION.set(response.headers_mut(), session, is_secure);
    response
}

async fn log_out(console: &Console, request: &Parts, form: &Params) -> Answer {
    let Some(session) = console.stored_session(request) else {
        return Ok(to_login(&Target::default(), None));
    };
    check_token(form, &session.csrf_token)?;
    let revoked = console.logins.log_out(&session, &console.browser(request)).await;
    let notice = if revoked.is_ok() { Notice::LoggedOut } else { Notice::NotRevoked };
    let has_providers = !console.logins.options(&session.tenant).providers.is_empty();
    let mut response =
        to_login(&Target::new(if has_providers { &session.tenant } else { "" }, ""), Some(notice));
    for cookie in [Cookie::SESSION, Cookie::ACTIVITY] {
        cookie.set(response.headers_mut(), "", session.is_secure);
    }
    Ok(response)
}
