//! A cluster of one node in memory, and a browser with its cookies.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::ConnectInfo;
use futures_util::future::BoxFuture;
use http::{HeaderMap, Request, Response, StatusCode};
use http_body_util::BodyExt as _;
use only1mcp_apply::Apply as _;
use only1mcp_demo::{PEOPLE_PATH, people};
use only1mcp_domain::State;
use only1mcp_domain::activity::Refusal;
use only1mcp_domain::command::{Changes, Command, Entry, RecordChange, RecordWrite};
use only1mcp_domain::decide::CompiledPolicy;
use only1mcp_domain::ids::{ApiKeyId, NodeId, PrincipalId, RecordId, TenantId};
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_domain::model::{AnyRecord, ClusterSettings, Confidential, Principal, Provider, Upstream};
use only1mcp_domain::outcome::Outcome;
use only1mcp_domain::time::{LocalTime, TimestampMs, Zones};
use only1mcp_identity::{Fetch, OwnTokens, Tokens};
use only1mcp_login::{ConsoleLogins, HttpClients, LoginPort, Logins, PolicyView, ProposalError};
use parking_lot::Mutex;
use serde_json::Value;
use tower::ServiceExt as _;

use crate::records;

pub const SITE: &str = "http://127.0.0.1:7100";
pub const ISSUER: &str = "http://127.0.0.1:7100/t/system";
pub const BACK: &str = "http://127.0.0.1:4711/back";
const COMPANY_PORT: u16 = 7_199;

pub struct Cluster {
    state: Mutex<State>,
    now_ms: Mutex<u64>,
    /// Of failed logins.
    pub causes: Mutex<Vec<String>>,
}

impl Cluster {
    fn apply(&self, entry: &Entry) -> Result<Outcome, only1mcp_domain::Rejection> {
        let mut state = self.state.lock();
        let index = state.last_applied + 1;
        state.apply(index, entry).outcome
    }

    pub fn put(&self, record: impl Into<AnyRecord>) {
        let write = RecordWrite::Put { record: Box::new(record.into()), if_revision: None };
        let list = vec![RecordChange { write, signature: None }];
        self.command(records::operator(), Command::Change(Changes { source: None, take_over: false, list }));
    }

    pub fn set_level(&self, feature_level: u32) {
        let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
        self.command(records::operator(), Command::SetSettings { settings, if_revision: None });
    }

    /// Sets the clock back after a jump, and log time with it.
    pub fn rewind_ms(&self, ms: u64) {
        *self.now_ms.lock() -= ms;
        self.command(records::node(1), Command::AdjustClock(only1mcp_domain::model::ClockAdjustment::Return));
    }

    pub fn command(&self, actor: only1mcp_domain::command::Actor, command: Command) {
        let entry = Entry {
            actor,
            command_id: None,
            request_digest: only1mcp_domain::ids::Digest::default(),
            observed_at: TimestampMs(*self.now_ms.lock()),
            command,
            signature: None,
            origin: None,
        };
        self.apply(&entry).unwrap();
    }
}

impl Zones for Cluster {
    fn local(&self, _: &str, _: TimestampMs) -> Option<LocalTime> {
        None
    }
}

impl LoginPort for Cluster {
    fn node(&self) -> NodeId {
        NodeId(1)
    }

    fn state(&self) -> (Arc<State>, TimestampMs) {
        (Arc::new(self.state.lock().clone()), TimestampMs(*self.now_ms.lock()))
    }

    fn policy(&self) -> PolicyView {
        let (state, now) = self.state();
        PolicyView { policy: Arc::new(CompiledPolicy::build(&state)), state, now }
    }

    fn zones(&self) -> &dyn Zones {
        self
    }

    fn is_invitation_valid(&self, state: &State, tenant: &TenantId, person: &PrincipalId) -> bool {
        only1mcp_apply::check_inviter(state, tenant, person).is_ok()
    }

    fn refused(&self, _: Refusal) {}

    fn wait(&self, _: u64) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    fn propose(&self, entry: Entry) -> BoxFuture<'_, Result<u64, ProposalError>> {
        Box::pin(async move {
            // Other requests go on while an entry is in the log.
            tokio::task::yield_now().await;
            self.apply(&entry)?;
            Ok(self.state.lock().last_applied)
        })
    }

    fn catch_up(&self) -> BoxFuture<'_, bool> {
        Box::pin(async { true })
    }

    fn open_upstream(&self, _: &State, upstream: &Upstream) -> Option<Upstream> {
        Some(upstream.clone())
    }

    fn open_person(&self, _: &State, person: &Principal) -> Option<Principal> {
        Some(person.clone())
    }

    fn open(&self, _: &State, sealed: &Confidential) -> Option<String> {
        Some(sealed.text.clone())
    }

    fn authenticate(&self, presented: &str, _: Option<IpAddr>) -> Option<ApiKeyId> {
        let (id, text) = only1mcp_domain::secret::parse_key(presented)?;
        let (state, _) = self.state();
        let stored = state.api_keys.get(&id)?.value.mac;
        let key = &state.cluster.as_ref()?.key_hash_key;
        only1mcp_domain::secret::verify(key, text, &stored).then_some(id)
    }

    fn failed(&self, _: Option<&Provider>, _: Option<IpAddr>, cause: &str) {
        self.causes.lock().push(cause.to_owned());
    }
}

/// Every other host: it returns scripted responses, and remembers the bodies that it got.
#[derive(Default)]
pub struct Outside {
    pub answer: String,
    pub requests: Vec<String>,
    /// Whether it answers the company's renewals too.
    pub renews: bool,
}

/// Reaches the example company within this process.
struct Company {
    outside: Arc<Mutex<Outside>>,
    router: Router,
    /// The refresh token that it takes every other for, if it mixes people up.
    mixed_up: Arc<Mutex<Option<String>>>,
}

impl Fetch for Company {
    fn send(&self, mut request: Request<Vec<u8>>) -> BoxFuture<'static, Result<Response<Vec<u8>>, String>> {
        let is_renewal = String::from_utf8_lossy(request.body()).contains("grant_type=refresh_token");
        let mut outside = self.outside.lock();
        if request.uri().port_u16() != Some(COMPANY_PORT) || (is_renewal && outside.renews) {
            outside.requests.push(String::from_utf8_lossy(request.body()).into_owned());
            return Box::pin(std::future::ready(Ok(Response::new(outside.answer.clone().into_bytes()))));
        }
        let company = self.router.clone();
        if let Some(other) = self.mixed_up.lock().as_ref().filter(|_| is_renewal) {
            *request.body_mut() = format!("grant_type=refresh_token&refresh_token={other}").into_bytes();
        }
        Box::pin(async move { Ok(ask(company, request.map(Body::from)).await) })
    }
}

async fn ask(router: Router, request: Request<Body>) -> Response<Vec<u8>> {
    let (head, body) = router.oneshot(request).await.unwrap().into_parts();
    Response::from_parts(head, body.collect().await.unwrap().to_bytes().to_vec())
}

#[expect(clippy::disallowed_methods, reason = "the example company signs by the host's clock")]
fn host_ms() -> u64 {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
    u64::try_from(now.as_millis()).unwrap()
}

pub fn logins(cluster: &Arc<Cluster>, fetch: Arc<dyn Fetch>) -> Logins {
    let tokens = (Arc::new(OwnTokens::default()), Arc::new(Tokens::new(fetch.clone())));
    let ways = HttpClients { providers: fetch.clone(), upstreams: fetch.clone(), untrusted: fetch };
    Logins::new(cluster.clone(), ways, tokens)
}

pub struct World {
    pub outside: Arc<Mutex<Outside>>,
    pub cluster: Arc<Cluster>,
    pub console: ConsoleLogins,
    source: Mutex<Option<IpAddr>>,
    gateway: Router,
    company: Router,
    mixed_up: Arc<Mutex<Option<String>>>,
}

/// A request of a client, which is registered.
#[derive(Clone)]
pub struct Client {
    pub id: String,
    pub verifier: &'static str,
}

#[derive(Clone, Default)]
pub struct Page {
    pub status: StatusCode,
    pub text: String,
    /// Where the browser is sent on to.
    pub to: String,
    pub cookie: String,
    /// All that it sets, as `name=value`.
    pub cookies: Vec<String>,
    pub headers: HeaderMap,
}

impl Page {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|_| panic!("not JSON: {}", self.text))
    }

    /// A parameter of the address that the browser is sent on to.
    pub fn parameter(&self, name: &str) -> String {
        let url = url::Url::parse(&self.to).unwrap_or_else(|_| panic!("sent nowhere: {}", self.text));
        let found = url.query_pairs().find(|(known, _)| known == name);
        found.map(|(_, value)| value.into_owned()).unwrap_or_default()
    }

    /// The request that the page's form sends.
    pub fn request(&self) -> String {
        let form = self.text.split("name=\"request\" value=\"").nth(1);
        form.unwrap_or_else(|| panic!("no form: {}", self.text)).split('"').next().unwrap().to_owned()
    }
}

impl World {
    pub fn new() -> Self {
        Self::at(host_ms())
    }

    /// Has `fetch` answer every request of the gateway.
    pub fn reaching(self, fetch: Arc<dyn Fetch>) -> Self {
        Self { gateway: logins(&self.cluster, fetch).router(), ..self }
    }

    pub fn with_console(self, site: only1mcp_login::ConsoleSite) -> Self {
        let company = Company {
            outside: self.outside.clone(),
            router: self.company.clone(),
            mixed_up: self.mixed_up.clone(),
        };
        Self { gateway: logins(&self.cluster, Arc::new(company)).with_console(site).router(), ..self }
    }

    /// Takes the causes of failed logins, one per line.
    pub fn take_causes(&self) -> String {
        std::mem::take(&mut *self.cluster.causes.lock()).join("\n")
    }

    pub fn at(now_ms: u64) -> Self {
        Self::at_level(now_ms, FEATURE_LEVEL_MAX)
    }

    pub fn at_level(now_ms: u64, feature_level: u32) -> Self {
        let cluster =
            Cluster { state: Mutex::default(), now_ms: Mutex::new(now_ms), causes: Mutex::default() };
        cluster.command(records::local(), records::form());
        cluster.set_level(feature_level);
        let text = str::to_owned;
        let provider = Provider {
            issuer: format!("http://127.0.0.1:{COMPANY_PORT}{PEOPLE_PATH}"),
            client_id: text("gateway"),
            address: text(SITE),
            roles: [(text("engineering"), text("developer"))].into(),
            ..Provider::new(TenantId::system(), RecordId::new("company").unwrap())
        };
        cluster.put(provider);
        let (cluster, company) = (Arc::new(cluster), people(COMPANY_PORT).unwrap());
        let (mixed_up, outside) = (Arc::default(), Arc::default());
        let fetch = Arc::new(Company {
            outside: Arc::clone(&outside),
            router: company.clone(),
            mixed_up: Arc::clone(&mixed_up),
        });
        let logins = logins(&cluster, fetch);
        let (console, gateway) = (logins.console(), logins.router());
        Self { outside, console, source: Mutex::default(), gateway, cluster, company, mixed_up }
    }

    /// Sets the source address of the next requests.
    pub fn come_from(&self, address: &str) {
        *self.source.lock() = Some(address.parse().unwrap());
    }

    pub fn pass_ms(&self, ms: u64) {
        *self.cluster.now_ms.lock() += ms;
        self.cluster.command(records::node(1), Command::Tick { node: NodeId(1) });
    }

    /// From now on, the company takes whoever renews a login for Bob.
    pub async fn take_all_for_bob(&self) {
        let login = format!("http://127.0.0.1:{COMPANY_PORT}{PEOPLE_PATH}/login");
        let asked = [("person", "Bob"), ("client_id", "gateway"), ("redirect_uri", BACK)];
        let bob = self.get(url::Url::parse_with_params(&login, asked).unwrap().as_str(), "").await;
        *self.mixed_up.lock() = Some(bob.parameter("code"));
    }

    pub async fn page(&self, mut request: Request<Body>) -> Page {
        if let Some(source) = *self.source.lock() {
            request.extensions_mut().insert(ConnectInfo(SocketAddr::new(source, 0)));
        }
        let is_company = request.uri().port_u16() == Some(COMPANY_PORT);
        let answer = ask(if is_company { self.company.clone() } else { self.gateway.clone() }, request).await;
        let header = |name: &str| {
            let value = answer.headers().get(name).map(|value| value.to_str().unwrap().to_owned());
            value.unwrap_or_default()
        };
        Page {
            status: answer.status(),
            headers: answer.headers().clone(),
            to: header("location"),
            cookies: answer
                .headers()
                .get_all("set-cookie")
                .iter()
                .map(|one| one.to_str().unwrap().split(';').next().unwrap().to_owned())
                .collect(),
            cookie: header("set-cookie").split(';').next().unwrap_or_default().to_owned(),
            text: String::from_utf8_lossy(answer.body()).into_owned(),
        }
    }

    pub async fn get(&self, url: &str, cookie: &str) -> Page {
        self.page(Request::get(url).header("cookie", cookie).body(Body::empty()).unwrap()).await
    }

    pub async fn post(&self, path: &str, cookie: &str, form: &[(&str, &str)]) -> Page {
        self.post_to(&format!("{ISSUER}/{path}"), cookie, form).await
    }

    pub async fn post_to(&self, url: &str, cookie: &str, form: &[(&str, &str)]) -> Page {
        let form = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
        let request = Request::post(url).header("cookie", cookie);
        self.page(request.body(form.into()).unwrap()).await
    }

    /// Begins a request whose body never comes.
    pub async fn post_nothing(&self, path: &str) -> Page {
        let body = futures_util::stream::pending::<Result<Vec<u8>, std::convert::Infallible>>();
        self.page(Request::post(format!("{ISSUER}/{path}")).body(Body::from_stream(body)).unwrap()).await
    }

    pub async fn register(&self, redirects: &[&str]) -> Page {
        let wanted = serde_json::json!({"client_name": "Editor", "redirect_uris": redirects});
        self.register_text(&wanted.to_string()).await
    }

    pub async fn register_text(&self, wanted: &str) -> Page {
        let request = Request::post(format!("{ISSUER}/register")).body(wanted.to_owned().into()).unwrap();
        self.page(request).await
    }

    pub async fn client(&self, verifier: &'static str) -> Client {
        let answer = self.register(&[BACK]).await;
        assert_eq!(answer.status, StatusCode::CREATED, "{}", answer.text);
        Client { id: answer.json()["client_id"].as_str().unwrap().to_owned(), verifier }
    }

    /// Opens the page that asks for consent.
    pub async fn authorize(&self, client: &Client, changes: &[(&str, &str)]) -> Page {
        use base64::Engine as _;
        use sha2::Digest as _;
        let challenge = sha2::Sha256::digest(client.verifier.as_bytes());
        let challenge = base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(challenge);
        let mut asked = vec![
            ("response_type", "code"),
            ("client_id", &client.id),
            ("redirect_uri", BACK),
            ("state", "mine"),
            ("code_challenge", &challenge),
            ("code_challenge_method", "S256"),
        ];
        asked.retain(|(name, _)| !changes.iter().any(|(changed, _)| changed == name));
        asked.extend(changes);
        let url = url::Url::parse_with_params(&format!("{ISSUER}/authorize"), asked).unwrap();
        self.get(url.as_str(), "").await
    }

    /// Agrees, and logs in as Ann. Returns the address at which the provider sends the browser back.
    pub async fn be_ann(&self, page: &Page) -> String {
        let form = [("request", page.request()), ("provider", "company".to_owned())];
        let form = form.each_ref().map(|(name, value)| (*name, value.as_str()));
        let people = self.post("login", &page.cookie, &form).await;
        assert_eq!(people.status, StatusCode::SEE_OTHER, "{}", people.text);
        self.get(&format!("{}&person=Ann", people.to), "").await.to
    }

    /// Goes the whole way to the client's code.
    pub async fn code(&self, client: &Client) -> String {
        let page = self.authorize(client, &[]).await;
        let back = self.be_ann(&page).await;
        let end = self.get(&back, &page.cookie).await;
        assert!(end.to.starts_with(BACK) && end.parameter("state") == "mine", "{}", end.text);
        assert_eq!(end.parameter("iss"), ISSUER);
        end.parameter("code")
    }

    pub async fn exchange(&self, client: &Client, code: &str) -> Page {
        let form = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("client_id", &client.id),
            ("redirect_uri", BACK),
            ("code_verifier", client.verifier),
        ];
        self.post("token", "", &form).await
    }
}
