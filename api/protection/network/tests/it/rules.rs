//! The effect of each field of a network rule. Rates are per hour, so that no test depends on its speed.

use only1mcp_domain::model::{NetworkRule, RequestRate};
use only1mcp_network::Action;
use tokio::time::{Duration, sleep, timeout};

use crate::site::{HTTP_PROXY, Site, VALID, rule};

const CLIENT: &str = "192.0.2.7";
const OTHER: &str = "192.0.2.8";
const FORWARDED: [(&str, &str); 1] = [("x-forwarded-for", CLIENT)];

fn hourly(count: u32) -> Option<RequestRate> {
    Some(format!("{count}/hour").parse().unwrap())
}

fn limit(count: u32) -> NetworkRule {
    NetworkRule { limits: hourly(count).into_iter().collect(), ..rule("limit") }
}

async fn until_served(site: &Site, client: &str, headers: &[(&str, &str)]) {
    let served = async {
        while site.status(client, "/", headers).await != Some(200) {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(Duration::from_secs(60), served).await.expect("a closed connection is still counted");
}

#[tokio::test]
async fn limit_counts_each_address_and_each_ipv6_network() {
    let site = Site::with_rules([limit(2)]).await;
    for (client, status) in [
        (CLIENT, 200),
        (CLIENT, 200),
        (CLIENT, 429),
        (OTHER, 200),
        ("2001:db8::1", 200),
        ("2001:db8::2", 200),
        ("2001:db8::3", 429),
        ("2001:db8:0:1::1", 200),
    ] {
        assert_eq!(site.status(client, "/", &[]).await, Some(status), "{client}");
    }
    let refused = site.connect(HTTP_PROXY).await.get("/", &FORWARDED).await.unwrap();
    assert!(refused.status == 429 && refused.text.contains("address_throttled"), "{}", refused.text);
    assert!((1..=3_600).contains(&refused.retry_after.unwrap()));
    assert_eq!(site.status(CLIENT, "/health/ready", &[]).await, Some(200));
    assert_eq!((site.count(Action::Limited), site.guard.status().addresses), (3, 4));
}

#[tokio::test]
async fn changes_apply_at_once_and_keep_the_counters_of_other_rules() {
    let site = Site::with_rules([limit(1)]).await;
    let mut connection = site.connect(CLIENT).await;
    let mut status = async || connection.get("/", &[]).await.unwrap().status;
    assert_eq!(status().await, 200);
    site.put(NetworkRule { connections_max: 9, ..rule("another") });
    assert_eq!(status().await, 429);
    site.put(NetworkRule { exempt: vec!["192.0.2.0/24".parse().unwrap()], ..limit(1) });
    assert_eq!([status().await, status().await], [200, 200]);
    site.put(limit(1));
    assert_eq!([status().await, status().await], [200, 429]);
    site.delete_rules();
    assert_eq!(status().await, 200);
}

#[tokio::test]
async fn rule_with_the_lower_priority_number_decides() {
    let networks = vec!["192.0.2.0/24".parse().unwrap()];
    let block = NetworkRule { block: true, networks, priority: 20, ..rule("a-block") };
    let site = Site::with_rules([block, NetworkRule { priority: 10, ..limit(1) }]).await;
    assert_eq!(site.status(CLIENT, "/", &[]).await, Some(403));
    assert_eq!(site.status(CLIENT, "/", &[]).await, Some(429));
}

#[tokio::test]
async fn observing_rule_only_counts() {
    let (close_above, connections_max, requests_per_connection_max) = (hourly(1), 1, 1);
    let watching =
        NetworkRule { observe: true, close_above, connections_max, requests_per_connection_max, ..limit(1) };
    let site = Site::with_rules([watching]).await;
    let (mut first, mut second) = (site.connect(CLIENT).await, site.connect(CLIENT).await);
    for _ in 0..2 {
        assert_eq!(first.get("/", &[]).await.unwrap().status, 200);
        assert_eq!(second.get("/", &[]).await.unwrap().status, 200);
    }
    assert!(site.count(Action::Limited) == 3 && site.count(Action::Closed) >= 4);
}

#[tokio::test]
async fn authenticated_requests_are_neither_counted_nor_refused() {
    let site = Site::with_rules([NetworkRule { unauthenticated_only: true, ..limit(2) }]).await;
    let (key, wrong_key) = (("authorization", VALID), ("authorization", "guess"));
    for (path, header, status) in [
        ("/mcp", key, 200),
        ("/console/acme", ("cookie", VALID), 200),
        ("/mcp", wrong_key, 401),
        ("/t/acme/password", key, 200),
        ("/t/acme/password", key, 429),
        ("/mcp", ("accept", "*/*"), 429),
        ("/mcp", wrong_key, 429),
        ("/console/acme", ("cookie", "guess"), 429),
        ("/mcp", key, 200),
        ("/console/acme", ("cookie", VALID), 200),
    ] {
        assert_eq!(site.status(CLIENT, path, &[header]).await, Some(status), "{path} {header:?}");
    }
}

#[tokio::test]
async fn flood_is_delayed_then_refused_then_closed() {
    let flood = NetworkRule {
        delay_above: hourly(1),
        refuse_above: hourly(2),
        close_above: hourly(3),
        ..rule("flood")
    };
    let site = Site::with_rules([flood]).await;
    let mut connection = site.connect(CLIENT).await;
    for delayed in [0, 1] {
        assert_eq!(connection.get("/", &[]).await.unwrap().status, 200);
        assert_eq!(site.count(Action::Delayed), delayed);
    }
    let refused = connection.get("/", &[]).await.unwrap();
    assert!(refused.status == 429 && refused.retry_after.is_some());
    assert!(connection.get("/", &[]).await.is_none());
    assert_eq!(site.status(CLIENT, "/", &[]).await, None);
    assert_eq!(site.status(OTHER, "/", &[]).await, Some(200));

    let mut proxy = site.connect(HTTP_PROXY).await;
    assert_eq!(proxy.get("/", &FORWARDED).await.unwrap().status, 429);
    let next = proxy.get("/", &[("x-forwarded-for", "192.0.2.9")]).await;
    assert_eq!(next.unwrap().status, 200, "the proxy's connection stays open");
}

#[tokio::test]
async fn open_connections_of_an_address_are_limited() {
    let site = Site::with_rules([NetworkRule { connections_max: 2, ..rule("connections") }]).await;
    let mut open = Vec::new();
    for client in [CLIENT, CLIENT, OTHER, HTTP_PROXY, HTTP_PROXY, HTTP_PROXY] {
        let mut connection = site.connect(client).await;
        assert!(connection.get("/health", &[]).await.is_some(), "{client}");
        open.push(connection);
    }
    assert_eq!(site.status(CLIENT, "/", &[]).await, None);
    drop(open.remove(0));
    until_served(&site, CLIENT, &[]).await;
}

#[tokio::test]
async fn behind_an_http_proxy_open_requests_count_as_connections() {
    let site = Site::with_rules([NetworkRule { connections_max: 1, ..rule("connections") }]).await;
    let mut listening = site.connect(HTTP_PROXY).await;
    let stream = listening.open("/stream", &FORWARDED).await.unwrap();
    assert_eq!(site.status(HTTP_PROXY, "/", &FORWARDED).await, Some(429));
    assert_eq!(site.status(HTTP_PROXY, "/", &[("x-forwarded-for", OTHER)]).await, Some(200));
    drop((stream, listening));
    until_served(&site, HTTP_PROXY, &FORWARDED).await;
}

#[tokio::test]
async fn new_connections_of_an_address_are_limited() {
    let site = Site::with_rules([NetworkRule { connection_rate: hourly(2), ..rule("connections") }]).await;
    for (client, status) in [(CLIENT, Some(200)), (CLIENT, Some(200)), (CLIENT, None), (OTHER, Some(200))] {
        assert_eq!(site.status(client, "/", &[]).await, status);
    }
}

#[tokio::test]
async fn connection_ends_after_its_last_request() {
    let site = Site::with_rules([NetworkRule { requests_per_connection_max: 2, ..rule("requests") }]).await;
    let mut connection = site.connect(CLIENT).await;
    for expected in [Some(200), Some(200), None] {
        assert_eq!(connection.get("/", &[]).await.map(|reply| reply.status), expected);
    }
    assert_eq!(site.status(CLIENT, "/", &[]).await, Some(200));
}

#[tokio::test]
async fn syn_cookies_are_reported_only_if_a_rule_asks_for_them() {
    let site = Site::with_rules([limit(1)]).await;
    assert_eq!(site.guard.status().syn_cookies, None);
    site.put(NetworkRule { syn_cookies: true, ..rule("kernel") });
    let setting = std::fs::read_to_string("/proc/sys/net/ipv4/tcp_syncookies").unwrap_or_else(|_| "0".into());
    assert_eq!(site.guard.status().syn_cookies, Some(setting.trim() != "0"));
}
