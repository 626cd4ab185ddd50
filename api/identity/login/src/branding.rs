//! A tenant's name, color and logo, and the style sheet of its pages. URLs contain a digest of the content, so browsers
//! fetch each version once.

use std::sync::{Arc, LazyLock};

use axum::extract::{Path, State};
use axum::response::IntoResponse as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use http::StatusCode;
use http::header::{
    CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS,
};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Tenant;
use only1mcp_domain::{hex, state};
use sha2::{Digest as _, Sha256};

use crate::answer::Answer;
use crate::http_request::HttpRequest;
use crate::store::LoginStore;

const PAGE_STYLES: &str = include_str!("page.css");
const FOREVER: &str = "public, max-age=31536000, immutable";
/// A tenant's SVG is served from the console's origin, so it must not run scripts if it is opened as a page.
const IMAGE_POLICY: &str = "sandbox; default-src 'none'; style-src 'unsafe-inline'; img-src data:";

static STYLES_VERSION: LazyLock<String> = LazyLock::new(|| version([only1mcp_design::STYLES, PAGE_STYLES]));

/// How a tenant's pages look.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Branding {
    pub name: String,
    /// As `#1f5fbf`; empty for the default.
    pub color: String,
    /// Names the logo in its URL, if there is one.
    pub logo_version: Option<String>,
}

impl Branding {
    /// Returns `None` if there is no such tenant.
    pub fn of(state: &state::State, id: &TenantId) -> Option<Self> {
        Some(Self {
            name: display_name(&state.tenants.get(id)?.value).to_owned(),
            color: color(state, id).to_owned(),
            logo_version: logo_parts(state, id).map(version),
        })
    }

    pub(crate) fn styles_version(&self) -> String {
        version([STYLES_VERSION.as_str(), &self.color])
    }
}

pub(crate) fn display_name(tenant: &Tenant) -> &str {
    let shown = tenant.branding.as_ref().map(|branding| branding.display_name.as_str());
    shown.filter(|shown| !shown.is_empty()).unwrap_or(&tenant.name)
}

fn version(parts: [&str; 2]) -> String {
    let digest =
        parts.iter().fold(Sha256::new(), |digest, part| digest.chain_update(part.as_bytes())).finalize();
    hex::prefix(&digest, 8)
}

fn color<'s>(state: &'s state::State, id: &'s TenantId) -> &'s str {
    state.login_policy(id).map_or("", |policy| policy.colour.as_str())
}

/// Returns the logo's media type and base64. Other URLs are ignored, because pages make no request to another host.
fn logo_parts<'s>(state: &'s state::State, id: &'s TenantId) -> Option<[&'s str; 2]> {
    let of_tenant = state.tenants.get(id)?.value.branding.as_ref().map(|branding| &branding.logo_url);
    state
        .login_policy(id)
        .map(|policy| &policy.logo)
        .into_iter()
        .chain(of_tenant)
        .find_map(|url| only1mcp_domain::model::Branding::image_in(url))
}

/// Only the current version is served, so the URL cannot be used to test whether a tenant exists.
pub(crate) fn logo_image(state: &state::State, tenant: &str, wanted_version: &str) -> Option<Answer> {
    let id = TenantId::new(tenant).ok()?;
    let [media_type, data] = logo_parts(state, &id).filter(|parts| version(*parts) == wanted_version)?;
    let headers = [
        (CONTENT_TYPE, media_type),
        (CACHE_CONTROL, FOREVER),
        (CONTENT_SECURITY_POLICY, IMAGE_POLICY),
        (CONTENT_DISPOSITION, "attachment"),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    Some((headers, STANDARD_NO_PAD.decode(data.trim_end_matches('=')).ok()?).into_response())
}

pub(crate) async fn logo(
    State(store): State<Arc<LoginStore>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, StatusCode> {
    logo_image(&store.port.state().0, &tenant, request.get("v")).ok_or(StatusCode::NOT_FOUND)
}

pub(crate) async fn styles(
    State(store): State<Arc<LoginStore>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Answer {
    let state = store.port.state().0;
    let color = TenantId::new(&tenant).map(|id| color(&state, &id).to_owned()).unwrap_or_default();
    let text = [only1mcp_design::STYLES, PAGE_STYLES, &only1mcp_design::accent_styles(&color)].concat();
    // The page may have come from a node with another version or state.
    let is_current = request.get("v") == version([STYLES_VERSION.as_str(), &color]);
    let headers = [
        (CONTENT_TYPE, "text/css; charset=utf-8"),
        (CACHE_CONTROL, if is_current { FOREVER } else { "no-store" }),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    (headers, text).into_response()
}
