//! Conditions, the console and the audit trail see the client, and a forged header changes nothing.

use super::client::{Session, status};
use super::proxies::{HTTP_PROXIES, Proxies, TCP_PROXIES};
use super::{OFFICE, STRANGER};
use crate::cluster::{Cluster, eventually, run_in};

const FORGED: (&str, &str) = ("x-forwarded-for", OFFICE);

/// Returns the key of a new person whose roles count only from one address.
pub async fn person(cluster: &Cluster, id: &str, address: &str) -> String {
    let ctl = async |line: String| {
        cluster.ctl(1, &line.split(' ').chain(["--tenant", "acme", "--wait"]).collect::<Vec<_>>()).await
    };
    ctl(format!("principal create {id}")).await;
    for role in ["developer", "viewer"] {
        ctl(format!("grant create --principal {id} --role {role} --ip-allow {address}/32")).await;
    }
    ctl(format!("key create --principal {id}")).await["key"].as_str().unwrap().to_owned()
}

pub async fn assert_only_the_office_may_call(session: &Session, url: &str) {
    assert_eq!(session.call(OFFICE, url, &[]).await, "allowed", "{url}");
    assert_eq!(session.call(OFFICE, url, &[("x-forwarded-for", STRANGER)]).await, "allowed", "{url}");
    assert_eq!(session.call(STRANGER, url, &[]).await, "ip_not_allowed", "{url}");
    assert_eq!(session.call(STRANGER, url, &[FORGED]).await, "ip_not_allowed", "{url}");
}

pub async fn conditions_and_the_trail_see_the_client(cluster: &Cluster, proxies: &Proxies) {
    let key = person(cluster, "ann", OFFICE).await;
    let bearer = format!("Bearer {key}");
    // The session's home is node 1, which trusts no proxy. The proxies lead to node 3.
    let session = Session::open(OFFICE, &cluster.mcp_url(1), &key).await;
    for url in proxies.urls.iter().chain([&cluster.http_url(3)]) {
        assert_only_the_office_may_call(&session, &format!("{url}/mcp")).await;
        let (page, headers) =
            (format!("{url}/console/acme/upstreams"), [("authorization", &*bearer), FORGED]);
        assert_eq!(status(OFFICE, &page, &headers).await, Some(200), "{url}");
        assert_eq!(status(STRANGER, &page, &headers).await, Some(403), "{url}");
        let guess = [("authorization", "Bearer guess"), FORGED];
        assert_eq!(status(STRANGER, &format!("{url}/mcp"), &guess).await, Some(401), "{url}");
    }
    assert!(cluster.metric(3, "only1mcp_forwarded_total").await >= 10.0);

    let events = async |filter: &[&str]| {
        cluster.ctl(1, &[&["audit", "query", "--limit", "0"], filter].concat()).await.to_string()
    };
    let (mut of_ann, mut failed_logins) = (String::new(), String::new());
    eventually("the trail names both clients", async || {
        of_ann = events(&["--tenant", "acme", "--principal", "ann"]).await;
        failed_logins = events(&["--kind", "LoginFailure"]).await;
        of_ann.contains(OFFICE) && of_ann.contains(STRANGER) && failed_logins.contains(STRANGER)
    })
    .await;
    for proxy in [HTTP_PROXIES, TCP_PROXIES] {
        assert!(!of_ann.contains(proxy) && !failed_logins.contains(proxy), "{of_ann} {failed_logins}");
    }
    assert!(!failed_logins.contains(OFFICE), "{failed_logins}");
}

pub async fn admin_port_sees_the_client(cluster: &Cluster, proxies: &Proxies) {
    let ca = cluster.path("pki/ca.pem").display().to_string();
    // `ctl` connects from 127.0.0.1.
    for (id, address, is_allowed) in [("bob", "127.0.0.1", true), ("eve", TCP_PROXIES, false)] {
        let key = person(cluster, id, address).await;
        let variables =
            [("ONLY1MCP_ENDPOINT", &*proxies.admin_url), ("ONLY1MCP_CA", &ca), ("ONLY1MCP_KEY", &key)];
        let (succeeded, output) = run_in(&["ctl", "call", "demo__echo", r#"{"text":"x"}"#], &variables).await;
        assert_eq!(succeeded, is_allowed, "{output}");
        assert_eq!(output.to_lowercase().contains("ip_not_allowed"), !is_allowed, "{output}");
    }
}
