//! People's logins and keys at upstreams, and the gateway's own tokens.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use http::{Request, Response};
use only1mcp_cluster::{Challenge, NoToken, TokenRequest};
use only1mcp_domain::command::Command;
use only1mcp_domain::limits::{HEADER_VALUE_BYTES_MAX, LOGIN_STEPS_MS};
use only1mcp_domain::model::{Flow, OAuth, OAuthOptions, Transport, Upstream};
use only1mcp_identity::Fetch;
use only1mcp_login::{LoginPort as _, Logins};
use only1mcp_outbound::TlsOptions;
use serde_json::{Value, json};

use crate::browser::Browser;
use crate::idp::{IDP, Idp, SECRET, Setup, changed};
use crate::records;
use crate::world::{ISSUER, SITE, logins};

struct Wiki {
    setup: Setup,
    logins: Logins,
    upstream: Upstream,
}

impl Wiki {
    async fn new(flow: Flow) -> Self {
        let (setup, mut upstream) = (Setup::new().await, records::upstream("system", "wiki"));
        let mut oauth = OAuth { address: SITE.to_owned(), ..OAuth::new(flow) };
        if flow != Flow::PersonalKey {
            [oauth.issuer, oauth.client_id, oauth.client_secret] =
                [IDP, "gateway", SECRET].map(str::to_owned);
        }
        upstream.transport = Transport::Http { url: "https://wiki.example/mcp".to_owned() };
        upstream.handling.oauth = Some(Box::new(oauth));
        let resource = json!({"resource": "https://wiki.example/mcp", "scopes_supported": ["read"]});
        setup.script().respond("/.well-known/oauth-protected-resource", 200, resource);
        let wiki = Self { logins: logins(&setup.world.cluster, setup.idp.clone()), setup, upstream };
        wiki.publish(&Value::Null);
        wiki.issue(200, json!({"access_token": "first", "refresh_token": "again"}));
        wiki
    }

    fn oauth(&mut self) -> &mut OAuth {
        self.upstream.handling.oauth.as_mut().unwrap()
    }

    fn publish(&self, changes: &Value) {
        let usual = json!({
            "issuer": IDP,
            "authorization_endpoint": "https://login.example/authorize",
            "token_endpoint": "https://login.example/issue",
            "scopes_supported": ["offline_access"],
        });
        self.setup.script().respond("/.well-known/oauth-authorization-server", 200, changed(usual, changes));
    }

    fn issue(&self, status: u16, body: Value) {
        self.setup.script().respond("/issue", status, body);
    }

    fn put(&self, upstream: Upstream) {
        self.setup.world.cluster.command(records::operator(), records::put_upstream(upstream));
    }

    /// Opens the upstream's page, and authenticates at the gateway.
    async fn begin(&self) -> Browser<'_> {
        self.put(self.upstream.clone());
        self.setup.continue_from(self.setup.world.get(&format!("{ISSUER}/upstreams/wiki"), "").await).await
    }

    async fn log_in(&self) {
        let mut browser = self.begin().await;
        let back =
            format!("{ISSUER}/upstreams/wiki/callback?code=good&state={}", browser.page.parameter("state"));
        browser.open(&back).await.says("You are logged in");
    }

    fn is_stored(&self) -> bool {
        !self.setup.world.cluster.state().0.plain.upstream_logins.is_empty()
    }

    /// Asks for the token of whoever has logged in, after the upstream has rejected `refused`.
    async fn token(&self, refused: &str) -> Result<String, NoToken> {
        let (state, _) = self.setup.world.cluster.state();
        let login = state.plain.upstream_logins.values().next();
        let caller = login.map(|login| (login.value.tenant.clone(), login.value.principal.clone()));
        let token = Some(refused.to_owned());
        let challenge =
            Some(Challenge { header: String::new(), token, lacks_scope: false, is_repeated: false });
        let request = TokenRequest { upstream: Arc::new(self.upstream.clone()), caller, challenge };
        self.logins.upstream_token(request).await.map(Option::unwrap)
    }
}

#[tokio::test]
async fn refused_refresh_offers_a_login_and_only_a_dead_grant_ends_one() {
    for (status, error, is_offered, is_kept) in [
        (400, "interaction_required", true, false),
        (200, "invalid_refresh_token", true, false),
        (403, "unheard_of", true, true),
        (500, "server_error", true, true),
        (401, "invalid_client", false, true),
        (200, "ratelimited", false, true),
        (503, "invalid_grant", false, true),
    ] {
        let wiki = Wiki::new(Flow::Login).await;
        wiki.log_in().await;
        wiki.issue(status, json!({"error": error, "error_description": "E4711"}));
        match wiki.token("first").await.unwrap_err() {
            NoToken::LogIn(_) => assert!(is_offered, "{error}"),
            NoToken::Failed(why) => assert!(!is_offered && why.contains("E4711"), "{why}"),
        }
        wiki.issue(200, json!({"access_token": "second"}));
        assert_eq!([wiki.is_stored(), wiki.token("first").await.is_ok()], [is_kept; 2], "{error}");
    }
}

#[tokio::test]
async fn authorization_request_suits_the_server() {
    let mut wiki = Wiki::new(Flow::Login).await;
    let at = |url: &str| json!({"authorization_endpoint": url});
    for (metadata, expected) in [
        (Value::Null, ["consent", ""]),
        (json!({"tenant_region_scope": "EU"}), ["", ""]),
        (at("https://accounts.google.com/auth"), ["consent", "offline"]),
        (at("https://login.example/auth?prompt=login"), ["login", ""]),
    ] {
        wiki.publish(&metadata);
        let page = wiki.begin().await.page;
        assert_eq!(["prompt", "access_type"].map(|name| page.parameter(name)), expected);
        assert!(page.to.matches("prompt=").count() <= 1 && page.to.contains("resource="));
    }
    let parameters = [("prompt", ""), ("hd", "a&b")].map(|(name, value)| (name.to_owned(), value.to_owned()));
    wiki.oauth().options = OAuthOptions {
        authorize_parameters: parameters.into(),
        omit_resource: true,
        ..OAuthOptions::default()
    };
    let page = wiki.begin().await.page;
    assert_eq!(["prompt", "resource", "hd"].map(|name| page.parameter(name)), ["", "", "a&b"]);
}

#[tokio::test]
async fn accepted_client_authentication_is_remembered_unless_one_is_set() {
    let mut wiki = Wiki::new(Flow::Login).await;
    wiki.publish(&json!({"token_endpoint": format!("{IDP}/token")}));
    wiki.setup.script().wants_secret_in_form = true;
    wiki.log_in().await;
    wiki.setup.script().secrets_in_form.clear();
    wiki.token("opaque").await.unwrap();
    wiki.oauth().options.client_auth = OAuthOptions::BASIC.to_owned();
    wiki.token("opaque").await.unwrap_err();
    assert_eq!(wiki.setup.script().secrets_in_form, [true, false, false]);
}

#[tokio::test]
async fn cached_token_ends_with_its_client_secret() {
    let mut wiki = Wiki::new(Flow::ClientCredentials).await;
    for _ in 0..2 {
        assert_eq!(wiki.token("").await.unwrap(), "first");
        wiki.issue(200, json!({"access_token": "second"}));
    }
    wiki.oauth().client_secret = "rotated".to_owned();
    assert_eq!(wiki.token("").await.unwrap(), "second");
}

#[tokio::test]
async fn login_goes_only_to_the_replicas_that_it_was_made_for() {
    let mut wiki = Wiki::new(Flow::Login).await;
    wiki.upstream.handling.replicas = vec!["https://b.example/mcp".to_owned()];
    wiki.log_in().await;
    assert!(wiki.token("").await.is_ok());
    wiki.upstream.handling.replicas.push("https://c.example/mcp".to_owned());
    assert!(matches!(wiki.token("").await, Err(NoToken::LogIn(_))));
    wiki.upstream.handling.replicas.clear();
    assert!(wiki.token("").await.is_ok());
}

#[tokio::test]
async fn discovery_outlasts_the_first_replica() {
    let mut wiki = Wiki::new(Flow::ClientCredentials).await;
    wiki.setup.script().respond("/.well-known/oauth-protected-resource/mcp", 0, "");
    assert!(wiki.token("").await.is_err());
    wiki.upstream.handling.replicas = vec!["https://b.example/b".to_owned()];
    assert!(wiki.token("").await.is_ok());
}

#[tokio::test]
async fn tls_settings_apply_to_the_upstreams_origin_alone() {
    struct Checking(Arc<Idp>);
    impl Fetch for Checking {
        fn send(&self, request: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>> {
            let is_own = request.uri().authority().unwrap() == "wiki.example";
            assert_eq!(request.extensions().get::<TlsOptions>().is_some(), is_own, "{}", request.uri());
            self.0.send(request)
        }
    }
    let mut wiki = Wiki::new(Flow::ClientCredentials).await;
    wiki.logins = logins(&wiki.setup.world.cluster, Arc::new(Checking(wiki.setup.idp.clone())));
    wiki.upstream.handling.tls = Some(Box::default());
    for endpoint in ["https://wiki.example/issue", "https://wiki.example:8443/issue"] {
        wiki.publish(&json!({"token_endpoint": endpoint}));
        assert_eq!(wiki.token("first").await.unwrap(), "first");
    }
}

#[tokio::test]
async fn key_is_checked_saved_replaced_and_removed() {
    let mut wiki = Wiki::new(Flow::PersonalKey).await;
    wiki.oauth().key.instructions = "See <Settings>".to_owned();
    wiki.setup.script().claims = json!({"email_verified": true});
    let (mut browser, longest) = (wiki.begin().await, "k".repeat(HEADER_VALUE_BYTES_MAX));
    browser.says("See &lt;Settings&gt;").says("ann@example.com").says("https://wiki.example");
    for (key, outcome) in [
        (" ", "Enter a key"),
        ("a\nb", "line break"),
        (&format!("{longest}k"), "at most"),
        (&longest, "is saved"),
    ] {
        browser.press("Save", &[("upstream_key", key)]).await.says(outcome);
    }
    assert!(matches!(wiki.token(&longest).await, Err(NoToken::LogIn(_))));
    assert_eq!(wiki.token("").await.unwrap(), longest);
    let mut browser = wiki.begin().await;
    assert!(!browser.page.text.contains(&longest));
    browser.press("Replace", &[("upstream_key", " Bearer second\n")]).await;
    assert_eq!(wiki.token(&longest).await.unwrap(), "second");
    wiki.begin().await.press("Remove", &[]).await.says("is removed");
    assert!(!wiki.is_stored());
}

#[tokio::test]
async fn nothing_is_saved_after_the_login_was_revoked() {
    for flow in [Flow::PersonalKey, Flow::Login] {
        let wiki = Wiki::new(flow).await;
        let (mut browser, cluster) = (wiki.begin().await, &wiki.setup.world.cluster);
        for key in cluster.state().0.api_keys.values().filter(|key| key.value.login.is_some()) {
            let (tenant, key) = (key.value.tenant.clone(), key.value.id.clone());
            cluster.command(records::operator(), Command::RevokeApiKey { tenant, key });
        }
        if flow == Flow::Login {
            let back = format!(
                "{ISSUER}/upstreams/wiki/callback?code=good&state={}",
                browser.page.parameter("state")
            );
            browser.open(&back).await.says("has expired");
        } else {
            browser.press("Save", &[("upstream_key", "sample")]).await.says("has expired");
        }
        assert!(!wiki.is_stored());
    }
}

#[tokio::test]
async fn key_form_needs_its_browser_its_destination_and_its_time() {
    let (wiki, key) = (Wiki::new(Flow::PersonalKey).await, ("upstream_key", "sample"));
    let browser = wiki.begin().await;
    let mut other = browser.clone();
    other.cookies.clear();
    other.press("Save", &[key]).await.says("has expired");
    browser.clone().press("Save", &[key, ("request", "other")]).await.says("has expired");
    let transport = Transport::Http { url: "https://other.example/mcp".to_owned() };
    wiki.put(Upstream { transport, ..wiki.upstream.clone() });
    browser.clone().press("Save", &[key]).await.says("has expired");
    wiki.put(wiki.upstream.clone());
    wiki.setup.world.pass_ms(LOGIN_STEPS_MS);
    browser.clone().press("Save", &[key]).await.says("has expired");
    assert!(!wiki.is_stored());
}
