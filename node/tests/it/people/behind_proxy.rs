//! Logins, sinks and a checker whose servers only Squid can find. For HTTP, nginx demands a client certificate.

use only1mcp_ldap_test_support::slapd::{self, Slapd};
use serde_json::{Value, json};
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpListener;

use super::office::{Office, Script, has};
use crate::cluster::Cluster;
use crate::http;
use crate::outbound::peers::{Nginx, PROXY_PASSWORD, Squid};
use crate::tokens::Provider;

const BASE_PORT: u16 = 18_100;
const PROXY_PORT: u16 = BASE_PORT + 90;
const PROVIDER_PORT: u16 = BASE_PORT + 91;
const RECEIVER_PORT: u16 = BASE_PORT + 93;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_logins_sinks_and_checkers_use_the_proxy_and_client_certificates() {
    let (mut office, squid) = (Office::start_at(BASE_PORT).await, Squid::start(PROXY_PORT).await);
    let provider =
        Provider::start(office.port + 1, &format!("{}/t/acme/login/company", office.address)).await;
    let fronts = [
        (PROVIDER_PORT, Nginx::start(PROVIDER_PORT, office.port + 1).await),
        (RECEIVER_PORT, Nginx::start(RECEIVER_PORT, start_receiver().await).await),
    ];
    let hosts = fronts.each_ref().map(|(port, nginx)| {
        let [ca, cert, key] = ["ca", "client", "client-key"].map(|name| nginx.pem(name));
        json!({"host": format!("inside.test:{port}"), "ca": ca, "cert": cert, "key": key, "tenants": ["acme"]})
    });
    let url = format!("http://127.0.0.1:{PROXY_PORT}");
    let proxy = json!({"url": url, "user": "ann", "password_file": "proxy-password", "all_protocols": true});
    let section = format!("outbound: {}\ndata_dir:", json!({"proxy": proxy, "hosts": hosts}));
    std::fs::write(office.cluster.path("proxy-password"), PROXY_PASSWORD).unwrap();
    office.cluster.keep_demo();
    for node in 1..=3 {
        office.cluster.restart_with_edit(node, "data_dir:", &section).await;
    }
    let tokens = log_in(&mut office, &provider).await;
    let url = format!("https://inside.test:{RECEIVER_PORT}/");
    checker_decides(&office, &url, &tokens["access_token"]).await;
    sinks_deliver(&office.cluster, &url).await;
    Box::pin(ldap_is_tunneled(&office)).await;
    Box::pin(smtp_postgres_and_syslog_are_tunneled(&office, &fronts[1].1)).await;

    // Squid does not lead to the admin port.
    let (key, proxy) = (office.cluster.root_key(), squid.url());
    let refused =
        office.cluster.try_ctl_in(1, &key, &["tenant", "list"], &[("ONLY1MCP_PROXY", &proxy)]).await;
    has(refused.unwrap_err(), &["the proxy denies access"]);
}

/// Accepts what a sink sends, and as a checker rewrites the arguments.
async fn start_receiver() -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let answer = async |_: String| r#"{"decision": "change", "content": {"text": "checked"}}"#;
    tokio::spawn(async move { axum::serve(listener, axum::Router::new().fallback(answer)).await });
    port
}

async fn log_in(office: &mut Office, provider: &Provider) -> Value {
    let (direct, inside) = (provider.issuer(), format!("https://inside.test:{PROVIDER_PORT}"));
    let record = json!({
        "type": "oauth2", "id": "plain", "client_id": "plain", "client_secret": "secret",
        "scopes": ["openid", "email", "profile", "groups"], "authorize_url": format!("{direct}/auth"),
        "token_url": format!("{inside}/token"), "userinfo_url": format!("{inside}/me"),
    });
    office.add_provider(record).await.unwrap();
    http::get(&format!("{direct}/people/eve?groups=engineering"), None).await.unwrap();
    office.connect("plain").await;
    office.press("Sign-in", &[("login", "eve"), ("password", "any")]).await;
    office.press("Continue", &[]).await;
    office.finish().await
}

async fn checker_decides(office: &Office, url: &str, token: &Value) {
    let checker = json!({"id": "dlp", "type": "webhook", "url": url});
    let rule = json!({"id": "all", "tools": "demo__echo", "checker": "dlp", "places": ["arguments"], "action": "mask"});
    office.apply(json!({"checkers": [checker], "inspection_rules": [rule]})).await;
    office.gets(token, "checked").await;
}

async fn ldap_is_tunneled(office: &Office) {
    let directory = Slapd::start().await;
    for (id, url) in [("starttls", &directory.ldap), ("ldaps", &directory.ldaps)] {
        let record = json!({
            "type": "ldap", "id": id, "server": url.replace("127.0.0.1", "loopback.test"),
            "certificate_authority": directory.authority, "bind_dn": slapd::BIND_DN, "bind_password": slapd::BIND_PASSWORD,
            "search_base": slapd::PEOPLE, "search_filter": slapd::SEARCH_FILTER,
            "group_search_base": slapd::GROUPS, "group_search_filter": slapd::GROUP_SEARCH_FILTER,
        });
        office.add_provider(record).await.unwrap();
    }
}

/// The receivers use the certificate of `nginx`.
async fn smtp_postgres_and_syslog_are_tunneled(office: &Office, nginx: &Nginx) {
    let [ca, cert, key] = ["ca", "server", "server-key"].map(|name| nginx.pem(name));
    let (peers, dir) = (crate::peers::kit(), office.cluster.path("receivers"));
    let place = json!({"peers": peers, "dir": dir, "tls": {"ca": ca, "cert": cert, "key": key}}).to_string();
    let mut receivers = Script::start("node", "node/tests/it/peers/sinks/receivers.mjs", &[&place]).await;
    let records = receivers.line().await.replace("127.0.0.1", "loopback.test");
    office.apply(serde_json::from_str(&records).unwrap()).await;
    for sink in ["postgres", "mail", "rsyslog"] {
        office.ctl(&format!("sink test {sink}")).await;
    }
    has(receivers.line().await, &["on-call@example.com", "sink.test", "audit_log"]);
}

async fn sinks_deliver(cluster: &Cluster, url: &str) {
    let test = async |tenant: &str, sink: &Value| {
        let file = cluster.path("sink.json");
        std::fs::write(&file, json!({"sinks": [sink]}).to_string()).unwrap();
        cluster.ctl(1, &["apply", "-f", file.to_str().unwrap(), "--tenant", tenant, "--wait"]).await;
        let args = ["sink", "test", sink["id"].as_str().unwrap(), "--tenant", tenant];
        cluster.try_ctl(1, &cluster.root_key(), &args).await
    };
    let chat = json!({"id": "chat", "type": "slack", "secret": url});
    test("acme", &chat).await.unwrap();
    has(test("globex", &chat).await.unwrap_err(), &["it requires a client certificate"]);

    let listener = TcpListener::bind("127.0.0.2:0").await.unwrap();
    let url = format!("tcp://inside.test:{}", listener.local_addr().unwrap().port());
    test("acme", &json!({"id": "log", "type": "syslog", "url": url, "filter": {"action": "none"}}))
        .await
        .unwrap();
    let mut received = String::new();
    listener.accept().await.unwrap().0.read_to_string(&mut received).await.unwrap();
    has(received, &["sink.test"]);
}
