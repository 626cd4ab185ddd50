//! An OpenID provider behind the `Fetch` port. Tests change its script to give it the behaviour of a product.

use std::collections::BTreeMap;
use std::sync::Arc;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair};
use futures_util::future::BoxFuture;
use http::{Request, Response};
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Principal, Provider};
use only1mcp_identity::Fetch;
use only1mcp_login::LoginPort as _;
use only1mcp_saml_test_support::xmlsec::encoded;
use parking_lot::{Mutex, MutexGuard};
use serde_json::{Value, json};
use url::Url;

use crate::browser::Browser;
use crate::world::{Client, Page, SITE, World};

pub const IDP: &str = "https://sso.example";
pub const SECRET: &str = "the-client-secret";
pub const NOW_S: u64 = 1_800_000_000;

pub struct Key {
    id: &'static str,
    key: EncodingKey,
}

impl Key {
    pub fn new(id: &'static str) -> Self {
        let pair =
            EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &SystemRandom::new()).unwrap();
        Self { id, key: EncodingKey::from_ec_der(pair.as_ref()) }
    }

    pub fn sign(&self, claims: &Value) -> String {
        self.sign_as("JWT", claims)
    }

    pub fn sign_as(&self, kind: &str, claims: &Value) -> String {
        let header = Header {
            typ: Some(kind.to_owned()),
            kid: Some(self.id.to_owned()),
            ..Header::new(Algorithm::ES256)
        };
        jsonwebtoken::encode(&header, claims, &self.key).unwrap()
    }

    fn public(&self) -> Jwk {
        let mut jwk = Jwk::from_encoding_key(&self.key, Algorithm::ES256).unwrap();
        jwk.common.key_id = Some(self.id.to_owned());
        jwk
    }
}

type Sign = Box<dyn Fn(&Value) -> String + Send>;

/// `metadata`, `claims` and `tokens` are changes to the usual documents, see [`changed`].
pub struct Script {
    pub key: Key,
    pub metadata: Value,
    pub claims: Value,
    pub tokens: Value,
    /// Signs ID tokens in place of `key`.
    pub sign: Option<Sign>,
    pub wants_secret_in_form: bool,
    /// A scope for which a login fails, and the error.
    pub rejected_scope: Option<(&'static str, &'static str)>,
    /// Status and body by path, in place of the usual response. Status 0 is a broken connection.
    pub responses: BTreeMap<&'static str, (u16, String)>,
    /// Of each token request: whether the secret was in the form.
    pub secrets_in_form: Vec<bool>,
    /// Of each authorization request.
    pub scopes: Vec<String>,
    /// If set, each refresh token works once, and this counts those that were issued.
    pub rotations: Option<u32>,
    nonce: String,
}

/// Replaces members of an object. `null` removes one.
pub fn changed(mut object: Value, changes: &Value) -> Value {
    let members = object.as_object_mut().unwrap();
    members.extend(changes.as_object().cloned().unwrap_or_default());
    members.retain(|_, value| !value.is_null());
    object
}

impl Script {
    pub fn respond(&mut self, path: &'static str, status: u16, body: impl ToString) {
        self.responses.insert(path, (status, body.to_string()));
    }

    fn answer(&mut self, request: &Request<Vec<u8>>) -> Result<Response<Vec<u8>>, String> {
        let query = request.uri().query().unwrap_or_default().as_bytes();
        let fields = url::form_urlencoded::parse(query).chain(url::form_urlencoded::parse(request.body()));
        let fields: BTreeMap<String, String> =
            fields.map(|(name, value)| (name.into(), value.into())).collect();
        let field = |name: &str| fields.get(name).cloned().unwrap_or_default();
        let (status, body) = match request.uri().path() {
            path if self.responses.contains_key(path) => self.responses[path].clone(),
            "/.well-known/openid-configuration" => (200, self.configuration().to_string()),
            "/keys" => (200, json!({"keys": [self.key.public()]}).to_string()),
            "/authorize" => {
                let response = Response::builder().status(302).header("location", self.authorize(&field));
                return Ok(response.body(Vec::new()).unwrap());
            }
            "/token" => self.token(request, &field),
            "/userinfo" => (200, json!({"sub": "u1"}).to_string()),
            _ => (404, String::new()),
        };
        Response::builder().status(status).body(body.into_bytes()).map_err(|_| "connection reset".to_owned())
    }

    fn configuration(&self) -> Value {
        let usual = json!({
            "issuer": IDP,
            "authorization_endpoint": format!("{IDP}/authorize"),
            "token_endpoint": format!("{IDP}/token"),
            "userinfo_endpoint": format!("{IDP}/userinfo"),
            "jwks_uri": format!("{IDP}/keys"),
            "id_token_signing_alg_values_supported": ["ES256"],
        });
        changed(usual, &self.metadata)
    }

    fn authorize(&mut self, field: &dyn Fn(&str) -> String) -> String {
        self.nonce = field("nonce");
        self.scopes.push(field("scope"));
        let outcome = match self.rejected_scope.filter(|(scope, _)| field("scope").contains(scope)) {
            Some((_, error)) => vec![("error", error), ("error_description", "rule <17> \"denies\"\nthis")],
            None => vec![("code", "good")],
        };
        let mut back = Url::parse_with_params(&field("redirect_uri"), outcome).unwrap();
        back.query_pairs_mut().append_pair("state", &field("state"));
        back.into()
    }

    fn token(&mut self, request: &Request<Vec<u8>>, field: &dyn Fn(&str) -> String) -> (u16, String) {
        let basic = format!("Basic {}", encoded(format!("gateway:{SECRET}")));
        let header = request.headers().get("authorization");
        self.secrets_in_form.push(!field("client_secret").is_empty());
        let is_client = if self.wants_secret_in_form {
            header.is_none() && field("client_id") == "gateway" && field("client_secret") == SECRET
        } else {
            header.is_some_and(|header| *header == basic)
        };
        if !is_client {
            return (
                401,
                json!({"error": "invalid_client", "error_description": "wrong secret"}).to_string(),
            );
        }
        let current =
            |rotations: Option<u32>| rotations.map_or("again".to_owned(), |count| format!("again{count}"));
        if field("code") != "good" && field("refresh_token") != current(self.rotations) {
            return (400, json!({"error": "invalid_grant"}).to_string());
        }
        let usual = json!({
            "iss": self.configuration()["issuer"], "aud": "gateway", "sub": "u1", "nonce": self.nonce,
            "iat": NOW_S, "exp": NOW_S + 600, "name": "Ann", "email": "ann@example.com", "groups": ["engineering"],
        });
        let claims = changed(usual, &self.claims);
        let id_token = self.sign.as_ref().map_or_else(|| self.key.sign(&claims), |sign| sign(&claims));
        self.rotations = self.rotations.map(|count| count + 1);
        let next = current(self.rotations);
        let usual = json!({"access_token": "opaque", "token_type": "Bearer", "refresh_token": next, "id_token": id_token});
        (200, changed(usual, &self.tokens).to_string())
    }
}

pub struct Idp(Mutex<Script>);

impl Fetch for Idp {
    fn send(&self, request: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>> {
        Box::pin(std::future::ready(self.0.lock().answer(&request)))
    }
}

pub fn provider() -> Provider {
    Provider {
        issuer: IDP.to_owned(),
        client_id: "gateway".to_owned(),
        client_secret: SECRET.to_owned(),
        address: SITE.to_owned(),
        roles: [("engineering".to_owned(), "developer".to_owned())].into(),
        ..Provider::new(TenantId::system(), RecordId::new("company").unwrap())
    }
}

/// A gateway whose provider is the scripted one, and a registered client.
pub struct Setup {
    pub world: World,
    pub idp: Arc<Idp>,
    pub client: Client,
}

impl Setup {
    pub async fn new() -> Self {
        Self::with(provider()).await
    }

    pub async fn with(provider: Provider) -> Self {
        Self::in_world(World::at(NOW_S * 1_000), provider).await
    }

    pub async fn in_world(world: World, provider: Provider) -> Self {
        let idp = Arc::new(Idp(Mutex::new(Script {
            key: Key::new("first"),
            metadata: Value::Null,
            claims: Value::Null,
            tokens: Value::Null,
            sign: None,
            wants_secret_in_form: false,
            rejected_scope: None,
            responses: BTreeMap::new(),
            secrets_in_form: Vec::new(),
            scopes: Vec::new(),
            rotations: None,
            nonce: String::new(),
        })));
        let world = world.reaching(idp.clone());
        world.cluster.put(provider);
        Self { client: world.client("v").await, world, idp }
    }

    pub fn script(&self) -> MutexGuard<'_, Script> {
        self.idp.0.lock()
    }

    /// Chooses the provider on a page of the gateway, and follows the redirects from there.
    pub async fn continue_from(&self, page: Page) -> Browser<'_> {
        let mut browser = self.world.browser();
        browser.show(page).await.press("Continue with company", &[]).await;
        for _ in 0..3 {
            if browser.page.to.starts_with(IDP) {
                let request = Request::get(&browser.page.to).body(Vec::new()).unwrap();
                let response = self.idp.send(request).await.unwrap();
                browser.open(response.headers()["location"].to_str().unwrap()).await;
            }
        }
        browser
    }

    pub async fn log_in(&self) -> Browser<'_> {
        self.continue_from(self.world.authorize(&self.client, &[]).await).await
    }

    /// Logs in, and returns the client's refresh token.
    pub async fn succeeds(&self) -> String {
        let browser = self.log_in().await;
        assert!(browser.is_in(), "{} {}", browser.page.text, self.world.take_causes());
        let given = self.world.exchange(&self.client, &browser.page.parameter("code")).await;
        given.json()["refresh_token"].as_str().unwrap().to_owned()
    }

    /// Asserts that a login fails, and that the audit trail gets this cause.
    pub async fn fails(&self, cause: &str) {
        assert!(!self.log_in().await.is_in(), "logged in despite: {cause}");
        let causes = self.world.take_causes();
        assert!(causes.contains(cause), "no {cause:?} in {causes:?}");
    }

    /// Returns the next refresh token, or `None` if the login has ended.
    pub async fn renew(&self, token: &str) -> Option<String> {
        let form =
            [("grant_type", "refresh_token"), ("refresh_token", token), ("client_id", &self.client.id)];
        let given = self.world.post("token", "", &form).await.json();
        assert!(given["error"].is_null() || given["error"] == "invalid_grant", "{given}");
        given["refresh_token"].as_str().map(str::to_owned)
    }
}

impl World {
    /// The one person who has logged in.
    pub fn person(&self) -> Principal {
        let (state, _) = self.cluster.state();
        let mut people = state.principals.values().filter(|person| person.value.id.as_str() != "root");
        let person = people.next().unwrap().value.clone();
        assert!(people.next().is_none());
        person
    }

    pub fn is_developer(&self) -> bool {
        let (state, person) = (self.cluster.state().0, self.person());
        let mut grants = state.grants.values().map(|grant| &grant.value);
        grants.any(|grant| {
            grant.principal == person.id
                && grant.role.as_str() == "developer"
                && !state.has_lapsed(grant, None)
        })
    }
}
