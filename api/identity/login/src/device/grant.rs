//! The device's requests: it asks for codes, and polls for tokens.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use axum::extract::{Path, State};
use http::StatusCode;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::limits::{FEATURE_LEVEL_DEFAULTS, LOGIN_STEPS_MS};
use only1mcp_identity::ADMINISTRATION;
use serde_json::json;

use super::UserCode;
use crate::answer::{Answer, later, ok, refuse};
use crate::auth_request::short;
use crate::browser::BrowserFlow;
use crate::cipher::Purpose;
use crate::http_request::HttpRequest;
use crate::site::Site;
use crate::tenant_gate::check_tenant;
use crate::token::{Refresh, TokenIssuer};

pub(crate) const DEVICE_GRANT: &str = "urn:ietf:params:oauth:grant-type:device_code";
pub(crate) const USED: &str = "the device code was already used";
const INTERVAL_S: u64 = 2;
/// Below the interval, because the network delays some requests more than others.
const POLL_GAP_MS_MIN: u64 = 1_500;

/// The content of a device code: the user code, the client's [`short`] id, and the resource.
type DeviceCode = (String, String, String);

impl Site {
    /// Errors: why the tenant has no device login.
    pub(crate) fn check_device_grant(&self) -> Result<(), &'static str> {
        if self.state.feature_level() < FEATURE_LEVEL_DEFAULTS {
            return Err("device login needs feature level 37: ask an operator to finish the upgrade");
        }
        match self.state.login_policy(&self.tenant.id).is_some_and(|policy| policy.device_login_disabled) {
            true => Err("the tenant's login policy has device_login_disabled"),
            false => Ok(()),
        }
    }
}

pub(crate) async fn authorize(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let (site, client_id) = (flow.store.site(&tenant, &request)?, request.client_id());
    site.check_device_grant().map_err(|why| refuse("unauthorized_client", why))?;
    flow.client(&site, &client_id).await.map_err(|why| refuse("invalid_client", &why))?;
    let resource = site.requested_resource(&request);
    let resource =
        resource.ok_or_else(|| refuse("invalid_target", "the resource does not belong to this gateway"))?;
    let no_random = || later("the random number generator failed");
    let code = UserCode::new(&site, request.source, resource.ends_with(ADMINISTRATION));
    let user_code = code.ok_or_else(no_random)?.text(&site);
    let content: DeviceCode = (user_code.clone(), short(&client_id), resource);
    let response = json!({
        "device_code": site.cipher.seal(Purpose::DeviceCode, &content).ok_or_else(no_random)?,
        "user_code": user_code,
        "verification_uri": format!("{}/device", site.issuer),
        "verification_uri_complete": format!("{}/device?user_code={user_code}", site.issuer),
        "expires_in": LOGIN_STEPS_MS / 1_000,
        "interval": INTERVAL_S,
    });
    Ok(ok(StatusCode::OK, &response))
}

impl TokenIssuer {
    /// Checks a device code. Once it is approved, it counts as the second refresh token. Until then, polls read only this
    /// node's state.
    pub(crate) async fn poll_device(&self, site: &Site, request: &HttpRequest) -> Result<Refresh, Answer> {
        site.check_device_grant().map_err(|why| refuse("unauthorized_client", why))?;
        let content: Option<DeviceCode> = site.cipher.open(Purpose::DeviceCode, request.get("device_code"));
        let (user_code, client_id, resource) = content
            .filter(|(_, client_id, _)| *client_id == short(&request.client_id()))
            .ok_or_else(|| refuse("invalid_grant", "the device code was not issued to this client"))?;
        let code = UserCode::parse(site, &user_code);
        let id =
            code.ok_or_else(|| refuse("expired_token", "the code has expired: log in again"))?.login_id(site);
        if site.state.api_keys.contains_key(&id) {
            let (key, login) =
                site.login(id.as_str()).ok_or_else(|| refuse("access_denied", "the login was denied"))?;
            if let Err(reason @ Reason::IpNotAllowed) = check_tenant(&*self.port, key, request) {
                return Err(refuse("access_denied", &format!("{}: {}", reason.code(), reason.ask())));
            }
            match login.renewals {
                0 => {}
                1 => return Ok(Refresh { key: id.to_string(), client_id, resource, renewals: 1, index: 0 }),
                _ => return Err(refuse("invalid_grant", USED)),
            }
        }
        let previous_ms = self.polled_at.get_or_default(id.as_str()).await.swap(site.now.0, Relaxed);
        Err(if site.now.0 < previous_ms + POLL_GAP_MS_MIN {
            refuse("slow_down", "wait longer between requests")
        } else {
            refuse("authorization_pending", "nobody has approved the login yet")
        })
    }
}
