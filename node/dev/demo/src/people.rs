//! A demo OpenID provider that lets the user pick any example identity. It listens only on loopback and redirects
//! only to loopback.

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::Context as _;
use aws_lc_rs::signature::Ed25519KeyPair;
use axum::extract::{RawQuery, State};
use axum::http::StatusCode;
use axum::response::{Html, IntoResponse as _, Redirect, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, DecodingKey, EncodingKey, Header, Validation, decode, encode};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use url::form_urlencoded;

/// The provider's path on the demo server.
pub const PEOPLE_PATH: &str = "/people";
/// The example users and their groups.
const PEOPLE: [(&str, &str); 3] = [("Ann", "engineering"), ("Bob", "support"), ("Carol", "")];
/// Units: seconds.
const TOKEN_S: u64 = 3_600;

struct Provider {
    issuer: String,
    key: EncodingKey,
    public: Jwk,
}

/// The claims of an ID token. Codes and refresh tokens are such tokens too, so the provider is stateless.
#[derive(Serialize, Deserialize)]
struct Claims {
    iss: String,
    sub: String,
    aud: String,
    exp: u64,
    iat: u64,
    nonce: String,
    name: String,
    email: String,
    email_verified: bool,
    groups: Vec<String>,
    amr: Vec<String>,
    /// The PKCE challenge.
    challenge: String,
}

/// Returns the routes of the provider on the demo server of that port.
pub fn people(port: u16) -> anyhow::Result<Router> {
    let key = Ed25519KeyPair::generate().ok().and_then(|key| key.to_pkcs8v1().ok());
    let key = EncodingKey::from_ed_der(key.context("cannot generate a key")?.as_ref());
    let public = Jwk::from_encoding_key(&key, Algorithm::EdDSA)?;
    let issuer = format!("http://127.0.0.1:{port}{PEOPLE_PATH}");
    let routes = Router::new()
        .route("/.well-known/openid-configuration", get(configuration))
        .route("/keys", get(keys))
        .route("/login", get(login))
        .route("/token", post(token))
        .with_state(Arc::new(Provider { issuer, key, public }));
    Ok(Router::new().nest(PEOPLE_PATH, routes))
}

async fn configuration(State(provider): State<Arc<Provider>>) -> Json<Value> {
    let issuer = &provider.issuer;
    Json(json!({
        "issuer": issuer,
        "authorization_endpoint": format!("{issuer}/login"),
        "token_endpoint": format!("{issuer}/token"),
        "jwks_uri": format!("{issuer}/keys"),
        "response_types_supported": ["code"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["EdDSA"],
    }))
}

async fn keys(State(provider): State<Arc<Provider>>) -> Json<Value> {
    Json(json!({ "keys": [provider.public] }))
}

#[expect(
    clippy::disallowed_methods,
    reason = "the demo provider is a separate process, with the host's clock"
)]
fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs()
}

fn random() -> Option<u64> {
    let mut bytes = [0u8; 8];
    aws_lc_rs::rand::fill(&mut bytes).ok()?;
    Some(u64::from_be_bytes(bytes))
}

/// Lists the users, or redirects back with the chosen one.
async fn login(State(provider): State<Arc<Provider>>, RawQuery(query): RawQuery) -> Response {
    let query = query.unwrap_or_default();
    let asked = |name: &str| {
        let found = form_urlencoded::parse(query.as_bytes()).find(|(known, _)| known == name);
        found.map(|(_, value)| value.into_owned()).unwrap_or_default()
    };
    let back = asked("redirect_uri");
    if !["http://127.0.0.1:", "http://localhost:"].iter().any(|own| back.starts_with(own)) {
        return (StatusCode::BAD_REQUEST, "this provider only serves clients on this host").into_response();
    }
    let Some((name, group)) = PEOPLE.iter().find(|(name, _)| *name == asked("person")) else {
        let link = |(name, group): &(&str, &str)| {
            let group = if group.is_empty() { "no group" } else { group };
            // The query came from a URL, so this is the only character in it that could close the attribute.
            let query = query.replace('&', "&amp;").replace('"', "%22");
            format!("<p><a href=\"?{query}&amp;person={name}\">{name}</a> ({group})</p>")
        };
        let links: String = PEOPLE.iter().map(link).collect();
        let page = "<!doctype html><html lang=\"en\"><meta charset=\"utf-8\"><title>Example company</title>\
                    <style>body{font:1.1rem/1.5 system-ui;max-width:28rem;margin:12vh auto}</style>";
        return Html(format!("{page}<h1>Example company: who are you?</h1>{links}")).into_response();
    };
    let claims = Claims {
        iss: provider.issuer.clone(),
        sub: name.to_lowercase(),
        aud: asked("client_id"),
        exp: now() + TOKEN_S,
        iat: now(),
        nonce: asked("nonce"),
        name: (*name).to_owned(),
        email: format!("{}@example.com", name.to_lowercase()),
        email_verified: true,
        groups: if group.is_empty() { Vec::new() } else { vec![(*group).to_owned()] },
        amr: vec!["pwd".to_owned()],
        challenge: asked("code_challenge"),
    };
    let Some(code) = provider.sign(&claims) else { return StatusCode::INTERNAL_SERVER_ERROR.into_response() };
    let parameters = form_urlencoded::Serializer::new(String::new())
        .append_pair("code", &code)
        .append_pair("state", &asked("state"))
        .finish();
    Redirect::to(&format!("{back}?{parameters}")).into_response()
}

/// Issues an ID token for a code or a refresh token.
async fn token(State(provider): State<Arc<Provider>>, form: String) -> Response {
    let given = |name: &str| {
        let found = form_urlencoded::parse(form.as_bytes()).find(|(known, _)| known == name);
        found.map(|(_, value)| value.into_owned()).unwrap_or_default()
    };
    if given("grant_type") == "urn:ietf:params:oauth:grant-type:token-exchange" {
        return provider.vouch(
            &given("subject_token"),
            &given("client_id"),
            &given("audience"),
            &given("resource"),
        );
    }
    let is_code = given("grant_type") == "authorization_code";
    let known = provider.read(&given(if is_code { "code" } else { "refresh_token" }));
    let challenge = URL_SAFE_NO_PAD.encode(Sha256::digest(given("code_verifier").as_bytes()));
    let good = known.filter(|claims| !is_code || claims.challenge == challenge);
    let next = good.and_then(|claims| provider.sign(&Claims { exp: now() + TOKEN_S, iat: now(), ..claims }));
    match next {
        Some(token) => Json(json!({
            "access_token": "none", "token_type": "Bearer", "expires_in": TOKEN_S, "id_token": token, "refresh_token": token,
        }))
        .into_response(),
        None => (StatusCode::BAD_REQUEST, Json(json!({"error": "invalid_grant"}))).into_response(),
    }
}

impl Provider {
    fn sign(&self, claims: &Claims) -> Option<String> {
        encode(&Header::new(Algorithm::EdDSA), claims, &self.key).ok()
    }

    /// Exchanges an ID token for an identity assertion for another server's client.
    /// Source: draft-ietf-oauth-identity-assertion-authz-grant.
    fn vouch(&self, id_token: &str, client_id: &str, audience: &str, resource: &str) -> Response {
        let vouched = self.read(id_token).and_then(|Claims { iss, sub, email, groups, name, .. }| {
            let payload = json!({
                "iss": iss, "sub": sub, "name": name, "email": email, "email_verified": true, "groups": groups,
                "aud": audience, "client_id": client_id, "resource": resource, "iat": now(), "exp": now() + 300,
                "jti": format!("{sub} {}", random()?),
            });
            let header = Header { typ: Some("oauth-id-jag+jwt".to_owned()), ..Header::new(Algorithm::EdDSA) };
            encode(&header, &payload, &self.key).ok()
        });
        match vouched {
            Some(token) => Json(json!({
                "issued_token_type": "urn:ietf:params:oauth:token-type:id-jag", "access_token": token,
                "token_type": "N_A", "expires_in": 300,
            }))
            .into_response(),
            None => (StatusCode::BAD_REQUEST, Json(json!({"error": "invalid_grant"}))).into_response(),
        }
    }

    fn read(&self, token: &str) -> Option<Claims> {
        let mut valid = Validation::new(Algorithm::EdDSA);
        valid.validate_aud = false;
        let key = DecodingKey::from_jwk(&self.public).ok()?;
        decode(token, &key, &valid).ok().map(|token| token.claims)
    }
}
