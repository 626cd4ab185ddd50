//! Tests of tokens that real keys signed, and of getting the keys from their issuers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair};
use futures_util::future::BoxFuture;
use http::{Request, Response};
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey, Header, encode};
use only1mcp_domain::ids::{ApiKeyId, Digest, PrincipalId, TenantId};
use only1mcp_domain::limits::TOKEN_BYTES_MAX;
use only1mcp_domain::model::{ApiKey, Glob, TokenRule};
use only1mcp_domain::time::TimestampMs;
use serde_json::{Value, json};
use tokio::time::{Duration, advance};

use crate::{Fetch, Token, TokenError, Tokens, check_given_keys};

const ISSUER: &str = "https://tokens.example";
const NOW_S: u64 = 1_800_000_000;
const NOW: TimestampMs = TimestampMs(NOW_S * 1_000);

/// A key that signs tokens.
struct Signer {
    id: &'static str,
    algorithm: Algorithm,
    key: EncodingKey,
}

impl Signer {
    fn ec(id: &'static str) -> Self {
        let key =
            EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &SystemRandom::new()).unwrap();
        Self { id, algorithm: Algorithm::ES256, key: EncodingKey::from_ec_der(key.as_ref()) }
    }

    fn ed(id: &'static str) -> Self {
        let key = Ed25519KeyPair::generate().unwrap().to_pkcs8v1().unwrap();
        Self { id, algorithm: Algorithm::EdDSA, key: EncodingKey::from_ed_der(key.as_ref()) }
    }

    fn public(&self) -> Value {
        let mut jwk = Jwk::from_encoding_key(&self.key, self.algorithm).unwrap();
        jwk.common.key_id = Some(self.id.to_owned());
        serde_json::to_value(jwk).unwrap()
    }

    fn sign(&self, claims: &Value) -> String {
        let header = Header { kid: Some(self.id.to_owned()), ..Header::new(self.algorithm) };
        encode(&header, claims, &self.key).unwrap()
    }
}

fn key_set(signers: &[&Signer]) -> String {
    json!({"keys": signers.iter().map(|signer| signer.public()).collect::<Vec<_>>()}).to_string()
}

/// An issuer on the network, which counts how often its keys are fetched.
#[derive(Default)]
struct Network {
    keys: parking_lot::Mutex<String>,
    fetched: AtomicUsize,
    is_down: AtomicBool,
}

struct Client(Arc<Network>);

impl Fetch for Client {
    fn send(&self, request: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>> {
        let url = request.uri().to_string();
        let network = self.0.clone();
        Box::pin(async move {
            tokio::time::sleep(Duration::from_millis(5)).await;
            if network.is_down.load(Ordering::SeqCst) {
                return Err("no answer".to_owned());
            }
            if url == format!("{ISSUER}/.well-known/openid-configuration") {
                let metadata = json!({"issuer": ISSUER, "jwks_uri": format!("{ISSUER}/keys")});
                return Ok(Response::new(metadata.to_string().into()));
            }
            assert_eq!(url, format!("{ISSUER}/keys"));
            network.fetched.fetch_add(1, Ordering::SeqCst);
            Ok(Response::new(network.keys.lock().clone().into()))
        })
    }
}

fn network(signers: &[&Signer]) -> (Arc<Network>, Tokens) {
    let network = Arc::new(Network::default());
    *network.keys.lock() = key_set(signers);
    let tokens = Tokens::new(Arc::new(Client(network.clone())));
    (network, tokens)
}

/// A key that tokens of the issuer prove whose claims match.
fn key(id: &str, claims: &[(&str, &str)], jwks: &str) -> ApiKey {
    let claims = claims.iter().map(|(name, pattern)| ((*name).to_owned(), Glob::new(pattern).unwrap()));
    let rule = TokenRule {
        issuer: ISSUER.to_owned(),
        audience: "gateway".to_owned(),
        claims: claims.collect::<BTreeMap<_, _>>(),
        jwks: jwks.to_owned(),
    };
    ApiKey {
        id: ApiKeyId::new(id).unwrap(),
        tenant: TenantId::new("acme").unwrap(),
        principal: PrincipalId::new("builds").unwrap(),
        mac: Digest::default(),
        label: String::new(),
        created_at: NOW,
        expires_at: None,
        revoked_at: None,
        projects: Vec::new(),
        tools: Vec::new(),
        last_used_at: None,
        rotated_from: None,
        token: Some(Box::new(rule)),
        login: None,
        run_as: None,
        self_service: None,
        terms: None,
    }
}

fn claims() -> Value {
    json!({"iss": ISSUER, "aud": "gateway", "sub": "repo:acme/app:ref:refs/heads/main", "exp": NOW_S + 300})
}

/// The claims of a good token with one changed. `null` removes it.
fn with(name: &str, value: Value) -> Value {
    let mut claims = claims();
    claims[name] = value;
    claims.as_object_mut().unwrap().retain(|_, value| !value.is_null());
    claims
}

async fn find(tokens: &Tokens, text: &str, keys: &[ApiKey]) -> Result<String, TokenError> {
    let token = Token::parse(text).ok_or(TokenError::Untrusted)?;
    tokens.find(&token, &keys.iter().collect::<Vec<_>>(), NOW).await.map(|(key, _)| key.id.to_string())
}

#[tokio::test(start_paused = true)]
async fn token_proves_the_key_whose_rule_it_meets() {
    let (own, other) = (Signer::ec("k1"), Signer::ed("k2"));
    let (_, tokens) = network(&[&own, &other]);
    let main = key("main", &[("sub", "repo:acme/app:*")], "");
    let keys = [key("tags", &[("sub", "repo:acme/app:ref:refs/tags/*")], ""), main];
    for signer in [&own, &other] {
        assert_eq!(find(&tokens, &signer.sign(&claims()), &keys).await.as_deref(), Ok("main"));
    }
    let wrong = |name: &str| TokenError::Claim(name.to_owned());
    for (claims, expected) in [
        (with("aud", json!(["x", "gateway"])), Ok(())),
        (with("aud", json!(["x"])), Err(TokenError::Audience)),
        (with("aud", Value::Null), Err(TokenError::Audience)),
        (with("sub", json!("repo:acme/apple")), Err(wrong("sub"))),
        (with("sub", Value::Null), Err(wrong("sub"))),
        (with("iss", json!("https://other.example")), Err(TokenError::Untrusted)),
        (with("exp", Value::Null), Err(TokenError::MissingExpiry)),
        (with("exp", json!(NOW_S - 59)), Ok(())),
        (with("exp", json!(NOW_S - 60)), Err(TokenError::Expired)),
        (with("nbf", json!(NOW_S + 60)), Ok(())),
        (with("nbf", json!(NOW_S + 61)), Err(TokenError::NotYetValid)),
    ] {
        let found = find(&tokens, &own.sign(&claims), &keys).await.map(drop);
        assert_eq!(found, expected, "{claims}");
    }
}

#[tokio::test(start_paused = true)]
async fn forged_tokens_prove_nothing() {
    let (own, thief) = (Signer::ec("k1"), Signer::ec("k1"));
    let (_, tokens) = network(&[&own]);
    let keys = [key("main", &[("sub", "repo:*")], "")];
    let good = own.sign(&claims());
    let parts: Vec<&str> = good.split('.').collect();
    let other_claims = thief.sign(&with("sub", json!("repo:evil")));
    // The text of the public keys as the secret of a shared-key signature, and no signature at all.
    let secret = EncodingKey::from_secret(key_set(&[&own]).as_bytes()).unwrap();
    let header = Header { kid: Some("k1".to_owned()), ..Header::new(Algorithm::HS256) };
    let by_secret = encode(&header, &claims(), &secret).unwrap();
    let unsigned = format!("eyJhbGciOiJub25lIn0.{}.", parts[1]);
    for (forged, expected) in [
        (thief.sign(&claims()), TokenError::InvalidSignature),
        (
            format!("{}.{}.{}", parts[0], other_claims.split('.').nth(1).unwrap(), parts[2]),
            TokenError::InvalidSignature,
        ),
        (format!("{}.{}.", parts[0], parts[1]), TokenError::InvalidSignature),
        (by_secret, TokenError::InvalidSignature),
        (unsigned, TokenError::Untrusted),
        ("a.b.c".to_owned(), TokenError::Untrusted),
    ] {
        assert_eq!(find(&tokens, &forged, &keys).await, Err(expected), "{forged}");
    }
    assert_eq!(find(&tokens, &good, &keys).await.as_deref(), Ok("main"));
}

#[tokio::test(start_paused = true)]
async fn given_keys_need_no_network() {
    let (own, other) = (Signer::ec("k1"), Signer::ec("k1"));
    let (network, tokens) = network(&[&other]);
    let keys = [key("main", &[("sub", "repo:*")], &key_set(&[&own]))];
    assert_eq!(find(&tokens, &own.sign(&claims()), &keys).await.as_deref(), Ok("main"));
    assert_eq!(find(&tokens, &other.sign(&claims()), &keys).await, Err(TokenError::InvalidSignature));
    assert_eq!(network.fetched.load(Ordering::SeqCst), 0);
    let useless = [key("main", &[("sub", "repo:*")], r#"{"keys":[{"kty":"oct","k":"c2VjcmV0"}]}"#)];
    let refused = find(&tokens, &own.sign(&claims()), &useless).await.unwrap_err();
    assert!(matches!(refused, TokenError::NoKeys(_)), "a shared secret is no public key: {refused}");
}

#[tokio::test(start_paused = true)]
async fn keys_are_fetched_when_they_change_but_not_for_every_stranger() {
    let (old, new, stranger) = (Signer::ec("k1"), Signer::ec("k2"), Signer::ec("k3"));
    let (network, tokens) = network(&[&old]);
    let keys = [key("main", &[("sub", "repo:*")], "")];
    let fetched = || network.fetched.load(Ordering::SeqCst);
    for _ in 0..3 {
        assert!(find(&tokens, &old.sign(&claims()), &keys).await.is_ok());
    }
    assert_eq!(fetched(), 1);
    *network.keys.lock() = key_set(&[&old, &new]);
    advance(Duration::from_secs(10)).await;
    assert!(find(&tokens, &new.sign(&claims()), &keys).await.is_ok(), "an unknown key is looked for");
    for _ in 0..20 {
        assert_eq!(find(&tokens, &stranger.sign(&claims()), &keys).await, Err(TokenError::InvalidSignature));
    }
    assert_eq!(fetched(), 2, "a token of a stranger is no reason to ask again at once");

    // While the issuer is down, its cached keys stay valid for a day without delaying calls.
    network.is_down.store(true, Ordering::SeqCst);
    advance(Duration::from_secs(12 * 3_600)).await;
    let text = new.sign(&claims());
    let found = tokio::time::timeout(Duration::from_millis(1), find(&tokens, &text, &keys)).await;
    assert_eq!(found.expect("nobody waits for the issuer").as_deref(), Ok("main"));
    advance(Duration::from_secs(12 * 3_600)).await;
    let refused = find(&tokens, &new.sign(&claims()), &keys).await;
    let why = format!("{ISSUER}/.well-known/openid-configuration: no answer");
    assert_eq!(refused, Err(TokenError::NoKeys(why)));
}

#[tokio::test(start_paused = true)]
async fn callers_who_leave_do_not_keep_others_from_the_keys() {
    let own = Signer::ec("k1");
    let (_, tokens) = network(&[&own]);
    let (keys, text) = ([key("main", &[("sub", "repo:*")], "")], own.sign(&claims()));
    let left = tokio::time::timeout(Duration::from_millis(1), find(&tokens, &text, &keys)).await;
    assert!(left.is_err());
    assert!(find(&tokens, &text, &keys).await.is_ok());
}

#[test]
fn given_keys_are_checked_before_they_are_stored() {
    let own = Signer::ec("k1");
    assert_eq!(check_given_keys(&key_set(&[&own])), Ok(()));
    let mut private = own.public();
    private["d"] = json!("c2VjcmV0");
    for (wrong, why) in [
        (json!({"keys": [private]}), "they contain a private key"),
        (json!({"keys": [{"kty": "oct", "k": "c2VjcmV0"}]}), "they contain a private key"),
        (json!({"keys": []}), "none of them can verify a token"),
        (own.public(), "they are not a JWK set"),
    ] {
        let refused = check_given_keys(&wrong.to_string()).unwrap_err();
        assert!(refused.starts_with(why), "{refused}");
    }
}

#[test]
fn long_tokens_are_not_read() {
    let own = Signer::ec("k1");
    let length = |padding: usize| own.sign(&with("pad", json!("x".repeat(padding)))).len();
    // Base64 writes four characters for three.
    let fits = (0..).map(|less| (TOKEN_BYTES_MAX - length(0)) * 3 / 4 - less);
    let fits = fits.into_iter().find(|padding| length(*padding) <= TOKEN_BYTES_MAX).unwrap();
    assert!(Token::parse(&own.sign(&with("pad", json!("x".repeat(fits))))).is_some());
    assert!(Token::parse(&own.sign(&with("pad", json!("x".repeat(fits + 3))))).is_none());
}

pub(crate) fn provider() -> only1mcp_domain::model::Provider {
    let id = only1mcp_domain::ids::RecordId::new("company").unwrap();
    only1mcp_domain::model::Provider::new(TenantId::new("acme").unwrap(), id)
}

#[tokio::test]
async fn spiffe_token_is_known_by_its_trust_domain() {
    let signer = Signer::ec("one");
    let mut public = signer.public();
    public["use"] = json!("jwt-svid");
    let mut key =
        key("k1", &[("sub", "spiffe://acme.example/agent")], &json!({"keys": [public]}).to_string());
    key.token.as_mut().unwrap().issuer = "spiffe://acme.example".to_owned();
    for (workload, is_known) in
        [("acme.example/agent", true), ("acme.example/other", false), ("other.example/agent", false)]
    {
        let text = signer
            .sign(&json!({"sub": format!("spiffe://{workload}"), "aud": ["gateway"], "exp": NOW_S + 300}));
        let found = network(&[]).1.find(&Token::parse(&text).unwrap(), &[&key], NOW).await.map(drop);
        assert_eq!(found.is_ok(), is_known, "{workload}: {found:?}");
    }
}

#[tokio::test]
async fn agent_is_the_outermost_actor_or_the_client() {
    let own = Signer::ec("one");
    let (tokens, key) = (network(&[&own]).1, key("main", &[], ""));
    for (more, expected) in [
        (json!({}), Ok(None)),
        (json!({"azp": "editor", "act": null, "cnf": null}), Ok(Some("editor"))),
        (
            json!({"client_id": "editor", "act": {"sub": "auth0|7", "act": {"sub": "earlier"}}}),
            Ok(Some("auth0|7")),
        ),
        (json!({"cid": "editor", "act": {"act": {"sub": "earlier"}}}), Ok(Some("unidentified"))),
        (json!({"sub": ISSUER, "act": {"sub": "chosen"}}), Ok(None)),
        (json!({"cnf": {"jkt": "thumbprint"}}), Err(TokenError::KeyBound)),
        (json!({"cnf": {"x5t#S256": "thumbprint"}}), Err(TokenError::KeyBound)),
    ] {
        let mut claims = claims();
        claims.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let text = own.sign(&claims);
        let found = tokens.find(&Token::parse(&text).unwrap(), &[&key], NOW).await.map(|(_, agent)| agent);
        assert_eq!(found, expected.map(|name| name.map(crate::AgentId::named)), "{more}");
    }
}
