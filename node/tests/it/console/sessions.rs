//! Sessions across three nodes. The long timeouts and renewals are tested in `api/identity/login`, on a clock that the test moves.

use hyper::Method;
use serde_json::{Value, json};

use super::browser::{Browser, assert_hardened, header};
use crate::cluster::{Cluster, eventually};
use crate::http;

const PAGE: &str = "/console/acme/me/keys?sort=a%26b";

async fn leads_to_login(browser: &mut Browser, notice: &str) -> bool {
    let location = header(&browser.get(PAGE).await, "location").to_owned();
    location.starts_with("/console/-/login?tenant=acme") && location.ends_with(notice)
}

pub async fn key_logs_in_and_leads_back_to_the_page(cluster: &Cluster) {
    let (mut browser, key) = (Browser::new(cluster), cluster.key("developer"));
    let (url, page) = browser.follow("/").await;
    assert_eq!(url, "/console/-/login");
    assert_hardened(&page, &url);
    let (url, _) = browser.follow(PAGE).await;
    let target = url.split_once('?').unwrap().1;

    let wrong = format!("{}{}", &key[..key.len() - 4], "AAAA");
    let refused = browser.post("/console/-/login", &format!("{target}&key={wrong}"), &[]).await;
    assert!(
        refused.status == 403 && refused.text().contains("The API key is not valid."),
        "{}",
        refused.text()
    );
    assert!(!refused.text().contains(&wrong));
    let away = browser.post("/console/-/login", &format!("return=//other.example/&key={key}"), &[]).await;
    assert_eq!(header(&away, "location"), "/console/acme/");
    let answer = browser.post("/console/-/login", &format!("{target}&key={key}"), &[]).await;
    assert_eq!(header(&answer, "location"), PAGE);
    let cookie = header(&answer, "set-cookie");
    assert!(
        cookie.ends_with("; HttpOnly; SameSite=Lax; Path=/console") && !cookie.contains(&key),
        "{cookie}"
    );
    for node in [2, 3, 1] {
        browser.site = cluster.http_url(node);
        assert_eq!(browser.get(PAGE).await.status, 200, "node {node}");
    }

    let mut forger = browser.clone();
    forger.cookies.get_mut("only1mcp-console").unwrap().insert_str(0, "AAAA");
    assert!(leads_to_login(&mut forger, "").await);
    assert_eq!(browser.post("/console/-/logout", "", &[]).await.status, 303);
    assert!(leads_to_login(&mut browser, "").await);
    assert_eq!(cluster.get(2, PAGE, Some(&key)).await.status, 200);
    assert_eq!(cluster.get(2, PAGE, Some(&wrong)).await.status, 401);
}

pub async fn cookies_are_secure_behind_a_tls_balancer(cluster: &Cluster) {
    let mut browser = Browser::new(cluster);
    browser.get("/console/-/login").await;
    let headers = [("host", "mcp.example"), ("origin", "https://mcp.example")];
    let answer = browser.post("/console/-/login", &format!("key={}", cluster.key("viewer")), &headers).await;
    assert!(answer.status == 303 && header(&answer, "set-cookie").contains("; Secure;"));
}

pub async fn revoked_key_ends_its_session(cluster: &Cluster) {
    let created =
        cluster.ctl(1, &["key", "create", "--tenant", "acme", "--principal", "viewer", "--wait"]).await;
    let key = created["key"].as_str().unwrap();
    let mut browser = Browser::with_key(cluster, key).await;
    cluster.ctl(2, &["key", "revoke", key.split('_').nth(1).unwrap(), "--tenant", "acme", "--wait"]).await;
    assert!(leads_to_login(&mut browser, "notice=ended").await);
}

pub async fn logout_of_a_principal_ends_the_session_of_its_key(cluster: &Cluster) {
    cluster.ctl(1, &["principal", "create", "kim", "--tenant", "acme"]).await;
    let created =
        cluster.ctl(1, &["key", "create", "--tenant", "acme", "--principal", "kim", "--wait"]).await;
    let key = created["key"].as_str().unwrap();
    let mut browser = Browser::with_key(cluster, key).await;
    cluster.ctl(2, &["principal", "logout", "kim", "--tenant", "acme", "--wait"]).await;
    assert!(leads_to_login(&mut browser, "notice=ended").await);
    assert_eq!(cluster.get(2, PAGE, Some(key)).await.status, 200);
}

/// Returns the ids of the console's logins in acme that are active.
async fn logins(cluster: &Cluster) -> Vec<String> {
    let keys = cluster.ctl(3, &["key", "list", "--tenant", "acme"]).await;
    let is_active = |key: &&Value| key["label"] == "Console" && key["status"] == "active";
    keys.as_array()
        .unwrap()
        .iter()
        .filter(is_active)
        .map(|key| key["id"].as_str().unwrap().to_owned())
        .collect()
}

async fn log_in(cluster: &Cluster, page: &str) -> Browser {
    // The provider returns people to node 1, whichever they began at.
    let mut browser = Browser { site: cluster.http_url(2), ..Browser::new(cluster) };
    let (_, login_page) = browser.follow(page).await;
    let (url, answer) = browser.log_in_as(&login_page, "Ann").await;
    assert_eq!((url.as_str(), answer.status), (page, 200), "{}", answer.text());
    browser
}

pub async fn person_gets_a_login_that_can_be_ended(cluster: &Cluster) {
    let mut browser = log_in(cluster, PAGE).await;
    let [id] = &logins(cluster).await[..] else { panic!("not one login") };
    cluster.ctl(1, &["key", "revoke", id, "--tenant", "acme", "--wait"]).await;
    assert!(leads_to_login(&mut browser, "notice=ended").await);

    let mut browser = log_in(cluster, PAGE).await;
    let mut copy = browser.clone();
    browser.post("/console/-/logout", "", &[]).await;
    assert_eq!(logins(cluster).await, Vec::<String>::new());
    assert!(leads_to_login(&mut copy, "notice=ended").await, "a copy of the cookie outlives the logout");
}

pub async fn idle_session_ends_despite_streams_and_fragments(cluster: &Cluster) {
    let apply_provider = async |more: Value| {
        let mut provider = json!({
            "id": "example", "issuer": format!("{}/people", cluster.http_url(0)), "client_id": "only1mcp",
            "address": cluster.http_url(1), "roles": {"*": "admin"},
        });
        provider.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        let file = cluster.path("provider.json");
        std::fs::write(&file, json!({"providers": [provider]}).to_string()).unwrap();
        cluster.ctl(1, &["apply", "-f", file.to_str().unwrap(), "--tenant", "globex", "--wait"]).await;
    };
    let page = "/console/globex/me/keys";
    apply_provider(json!({})).await;
    let mut browser = log_in(cluster, page).await;
    // Only a provider can have so short a timeout. It applies to sessions that exist.
    apply_provider(json!({"idle": "2s"})).await;

    let cookie = browser.cookie_header();
    let headers = [("cookie", cookie.as_str()), ("accept", "text/event-stream")];
    let rows = format!("{}/console/globex/audit/live/rows", cluster.http_url(3));
    // This returns only when the stream ends. On a slow machine, the session has ended before it begins.
    let stream = http::send(Method::GET, &rows, &headers, "");
    let fragments = eventually("the session ends", async || {
        browser.send(Method::GET, page, &[("x-fragment", "true")], "").await.status == 401
    });
    let (stream, ()) = tokio::join!(stream, fragments);
    assert!([200, 401].contains(&stream.unwrap().status));
    assert!(header(&browser.get(page).await, "location").ends_with("notice=idle"));
}

pub async fn dev_links_log_in(cluster: &Cluster) {
    let links = cluster.file["console"]["login_links"].as_object().unwrap();
    for (name, start) in [("operator", "/console/system/"), ("acme/developer", "/console/acme/")] {
        let link = links[name].as_str().unwrap();
        let (url, page) = Browser::new(cluster).follow(link).await;
        assert!(url.starts_with(start) && page.status == 200, "{name}: {url} {}", page.status);
        assert!(!link.contains("o1_"));
        assert_eq!(Browser::new(cluster).get(&format!("{link}0")).await.status, 404);
    }
}
