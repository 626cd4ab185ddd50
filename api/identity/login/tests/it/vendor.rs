//! An upstream with its own authorization server, behind the `Fetch` port. Tests give it the manners of a product.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use http::{Request, Response};
use only1mcp_cluster::{Challenge, NoToken, TokenRequest};
use only1mcp_domain::model::{Flow, OAuth, Transport, Upstream};
use only1mcp_identity::Fetch;
use only1mcp_login::{LoginPort as _, Logins};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::browser::Browser;
use crate::idp::{IDP, Idp, Setup, changed};
use crate::records;
use crate::world::{ISSUER, SITE, logins};

pub const WIKI: &str = "https://wiki.example";
pub const RESOURCE: &str = "/.well-known/oauth-protected-resource/mcp";
pub const SERVER: &str = "/.well-known/oauth-authorization-server";

/// Gets a request's members or fields, and `basic` if it has that header. Returns the status and the body. The body of
/// a redirect is its location, and a text with status 401 is a challenge.
type Route = Box<dyn Fn(&Value) -> (u16, Value) + Send>;

struct Routes {
    idp: Arc<Idp>,
    by_url: Mutex<BTreeMap<String, Route>>,
    seen: Mutex<Vec<(String, Value)>>,
}

impl Fetch for Routes {
    fn send(&self, request: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>> {
        let url = request.uri().to_string();
        if url.starts_with(IDP) {
            return self.idp.send(request);
        }
        let as_form = |_| url::form_urlencoded::parse(request.body()).into_owned().collect();
        let mut fields: Value = serde_json::from_slice(request.body()).unwrap_or_else(as_form);
        fields["basic"] = request.headers().contains_key("authorization").into();
        let (status, body) = self.by_url.lock().get(&url).map_or((404, Value::Null), |route| route(&fields));
        self.seen.lock().push((url, fields));
        let header = if status == 401 { "www-authenticate" } else { "location" };
        let response = Response::builder().status(status).header(header, body.as_str().unwrap_or_default());
        Box::pin(std::future::ready(Ok(response.body(body.to_string().into_bytes()).unwrap())))
    }
}

pub struct Vendor {
    pub setup: Setup,
    routes: Arc<Routes>,
    logins: Logins,
    pub oauth: OAuth,
}

pub fn metadata(changes: &Value) -> Value {
    let usual = json!({
        "issuer": WIKI,
        "authorization_endpoint": format!("{WIKI}/oauth/authorize"),
        "token_endpoint": format!("{WIKI}/token"),
        "registration_endpoint": format!("{WIKI}/register"),
    });
    changed(usual, changes)
}

fn absolute(url: &str) -> String {
    if url.starts_with('/') { format!("{WIKI}{url}") } else { url.to_owned() }
}

impl Vendor {
    /// One without any metadata.
    pub async fn bare() -> Self {
        let mut setup = Setup::new().await;
        let routes =
            Arc::new(Routes { idp: setup.idp.clone(), by_url: Mutex::default(), seen: Mutex::default() });
        setup.world = setup.world.reaching(routes.clone());
        let oauth = OAuth { address: SITE.to_owned(), ..OAuth::new(Flow::Login) };
        let vendor = Self { logins: logins(&setup.world.cluster, routes.clone()), setup, routes, oauth };
        vendor.serve("/register", 201, json!({"client_id": "registered"}));
        vendor.serve("/token", 200, json!({"access_token": "first"}));
        vendor
    }

    pub async fn new() -> Self {
        let vendor = Self::bare().await;
        vendor.advertise(&json!({"scopes_supported": ["read"]}));
        vendor.serve(SERVER, 200, metadata(&Value::Null));
        vendor
    }

    pub fn advertise(&self, changes: &Value) {
        let usual = json!({"resource": format!("{WIKI}/mcp"), "authorization_servers": [WIKI]});
        self.serve(RESOURCE, 200, changed(usual, changes));
    }

    pub fn serve(&self, url: &str, status: u16, body: Value) {
        self.route(url, move |_| (status, body.clone()));
    }

    pub fn route(&self, url: &str, route: impl Fn(&Value) -> (u16, Value) + Send + 'static) {
        self.routes.by_url.lock().insert(absolute(url), Box::new(route));
    }

    /// Returns the requests for a URL since the last call.
    pub fn take(&self, url: &str) -> Vec<Value> {
        let mut seen = self.routes.seen.lock();
        seen.extract_if(.., |(known, _)| *known == absolute(url)).map(|(_, fields)| fields).collect()
    }

    fn upstream(&self) -> Upstream {
        let mut upstream = records::upstream("system", "wiki");
        upstream.transport = Transport::Http { url: format!("{WIKI}/mcp") };
        upstream.handling.oauth = Some(Box::new(self.oauth.clone()));
        upstream
    }

    /// Opens a link and authenticates at the gateway.
    pub async fn open(&self, link: &str) -> Browser<'_> {
        let world = &self.setup.world;
        world.cluster.command(records::operator(), records::put_upstream(self.upstream()));
        self.setup.continue_from(world.get(link, "").await).await
    }

    /// Opens the page to which the console links.
    pub async fn begin(&self) -> Browser<'_> {
        self.open(&format!("{ISSUER}/upstreams/wiki")).await
    }

    pub async fn log_in(&self) -> String {
        self.begin().await.grant().await
    }

    /// Reports that the upstream has answered the token `refused` with this challenge.
    pub async fn challenge(&self, refused: Option<&str>, header: &str) -> Result<Option<String>, NoToken> {
        let (state, _) = self.setup.world.cluster.state();
        let mut people = state.principals.values().map(|person| &person.value);
        let person = people.find(|person| person.id.as_str() != "root");
        let caller = person.map(|person| (person.tenant.clone(), person.id.clone()));
        let (header, token) = (header.to_owned(), refused.map(str::to_owned));
        let challenge = Some(Challenge { header, token, lacks_scope: false, is_repeated: false });
        self.logins
            .upstream_token(TokenRequest { upstream: Arc::new(self.upstream()), caller, challenge })
            .await
    }

    /// Logs in by the link that answers a challenge. Returns the requested scopes.
    pub async fn follow(&self, refused: Option<&str>, header: &str) -> String {
        // The first visit creates the person.
        self.begin().await;
        let link = match self.challenge(refused, header).await {
            Err(NoToken::LogIn(link)) => link,
            other => panic!("no link: {other:?}"),
        };
        assert!(link.len() < 4_000, "{}", link.len());
        self.open(&link).await.grant().await
    }
}

impl Browser<'_> {
    /// Returns from the upstream's authorization server with a code.
    pub async fn come_back(&mut self, more: &str) -> &mut Self {
        let state = self.page.parameter("state");
        self.open(&format!("{ISSUER}/upstreams/wiki/callback?code=good&state={state}{more}")).await
    }

    /// Completes the login. Returns the requested scopes.
    pub async fn grant(&mut self) -> String {
        let scope = self.page.parameter("scope");
        assert!(self.cookies.values().all(|cookie| cookie.len() < 4_000));
        self.come_back("").await.says("You are logged in");
        scope
    }
}
