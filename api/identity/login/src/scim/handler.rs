//! Serves SCIM requests that present a key of the provider's service account.

use std::net::SocketAddr;
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::extract::{ConnectInfo, Path, Request, State};
use http::StatusCode;
use http::header::AUTHORIZATION;
use only1mcp_domain::ids::ApiKeyId;
use only1mcp_domain::model::{ApiKey, Provider, TenantStatus};
use only1mcp_domain::secret;
use only1mcp_domain::standing::CallerId;
use only1mcp_scim::{BODY_BYTES_MAX, refusal};

use super::store::ScimStore;
use crate::answer::Answer;
use crate::http_request::{BODY_TIME, HttpRequest};
use crate::store::LoginStore;

pub(crate) async fn serve(
    State(store): State<Arc<LoginStore>>,
    Path((tenant, provider, path)): Path<(String, String, String)>,
    request: Request,
) -> Result<Answer, Answer> {
    let refuse = |status, why: &str| refusal(status, why).map(Body::from);
    let (head, body) = request.into_parts();
    let source = head.extensions.get::<ConnectInfo<SocketAddr>>().map(|info| info.0.ip().to_canonical());
    let presented = head.headers.get(AUTHORIZATION).and_then(|value| secret::bearer(value.to_str().ok()?));
    let key = store.port.authenticate(presented.unwrap_or_default(), source);
    let key = key.ok_or_else(|| refuse(StatusCode::UNAUTHORIZED, "send an API key as bearer token"))?;
    let body = tokio::time::timeout(BODY_TIME, to_bytes(body, BODY_BYTES_MAX)).await;
    let body = body.map_err(|_| refuse(StatusCode::REQUEST_TIMEOUT, "the body did not arrive in time"))?;
    let body = body
        .map_err(|_| refuse(StatusCode::PAYLOAD_TOO_LARGE, "the body is incomplete, or larger than 8 MiB"))?;
    // The provider reads here what it wrote to another node. INVARIANT: P4, P8
    if !store.port.catch_up().await {
        return Err(refuse(StatusCode::SERVICE_UNAVAILABLE, "no majority of the cluster answers"));
    }
    let Some((provider, key)) = allowed(&store, (&tenant, &provider), &key) else {
        store.port.failed(None, source, "");
        return Err(refuse(
            StatusCode::FORBIDDEN,
            "the key does not belong to an enabled provider's scim_principal",
        ));
    };
    let base = &format!("{}/scim/{}", provider.own_issuer(), provider.id);
    let query = head.uri.query().unwrap_or_default();
    let request = only1mcp_scim::Request { method: &head.method, base, path: &path, query, body: &body };
    let store = ScimStore { store: &store, provider, key, request: HttpRequest::from(source) };
    Ok(only1mcp_scim::serve(&store, request).await.map(Body::from))
}

/// INVARIANT: P7
fn allowed(
    store: &LoginStore,
    (tenant, provider): (&str, &str),
    id: &ApiKeyId,
) -> Option<(Provider, ApiKey)> {
    let (state, now) = store.port.state();
    let key = &state.api_keys.get(id)?.value;
    // In a suspended tenant, `apply` accepts only what takes access away.
    state.tenants.get(&key.tenant).filter(|tenant| tenant.value.status != TenantStatus::Closed)?;
    state
        .check_credential(CallerId { tenant: &key.tenant, principal: &key.principal, key: Some(id) }, now)
        .ok()?;
    let found = state.login_providers(&key.tenant).find(|one| one.id.as_str() == provider)?;
    let may = key.tenant.as_str() == tenant
        && found.scim_principal == key.principal.as_str()
        && !key.is_for_tools_only();
    may.then(|| (found.clone(), key.clone()))
}
