//! Which address a port takes for the client's.

use only1mcp_domain::model::NetworkRule;

use crate::site::{HTTP_PROXY, Site, rule};

const FORGED: [(&str, &str); 1] = [("x-forwarded-for", "198.51.100.1")];

#[tokio::test]
async fn proxy_header_names_the_client_on_both_ports() {
    for site in [Site::with_rules([]).await, Site::admin().await] {
        let mut version_1 = site.connect("2001:db8::7").await;
        assert_eq!(version_1.get("/", &FORGED).await.unwrap().text, "2001:db8::7");
        let pieces: [&[u8]; 3] =
            [b"\r\n\r\n\0\r\n", b"QUIT\n\x21\x11\0\x0c", &[192, 0, 2, 7, 127, 0, 0, 1, 0, 80, 1, 187]];
        assert_eq!(site.connect_with(&pieces).await.get("/", &FORGED).await.unwrap().text, "192.0.2.7");
        assert_eq!(site.connect("::ffff:192.0.2.7").await.get("/", &[]).await.unwrap().text, "192.0.2.7");
        let mut health_check = site.connect_with(&[]).await;
        assert_eq!(health_check.get("/", &FORGED).await.unwrap().text, "127.0.0.1");
    }
}

#[tokio::test]
async fn each_request_of_an_http_proxy_has_its_own_client() {
    for site in [Site::with_rules([]).await, Site::admin().await] {
        let mut proxy = site.connect(HTTP_PROXY).await;
        for (header, client) in [("198.51.100.1, 192.0.2.7", "192.0.2.7"), ("192.0.2.8", "192.0.2.8")] {
            assert_eq!(proxy.get("/", &[("x-forwarded-for", header)]).await.unwrap().text, client);
        }
        assert_eq!(proxy.get("/", &[]).await.unwrap().text, HTTP_PROXY);
        let refused = proxy.get("/", &[("x-forwarded-for", "unknown")]).await.unwrap();
        assert!(refused.status == 400 && refused.text.contains("forwarded_for_invalid"), "{}", refused.text);
        assert_eq!(site.guard.status().invalid_proxy_headers, 1);
    }
}

#[tokio::test]
async fn unlisted_peer_cannot_name_a_client() {
    let site = Site::without_proxies().await;
    assert_eq!(site.connect_with(&[]).await.get("/", &FORGED).await.unwrap().text, "127.0.0.1");
    assert!(matches!(site.status("192.0.2.7", "/", &[]).await, None | Some(400)));
}

#[tokio::test]
async fn malformed_or_second_proxy_header_is_refused() {
    let site = Site::with_rules([]).await;
    assert!(site.connect_with(&[b"PROXY TCP4 nobody\r\n"]).await.get("/", &[]).await.is_none());
    assert_eq!(site.guard.status().invalid_proxy_headers, 1);
    let twice = b"PROXY TCP4 192.0.2.7 127.0.0.1 1 2\r\nPROXY TCP4 198.51.100.1 127.0.0.1 1 2\r\n";
    assert!(site.connect_with(&[twice]).await.get("/", &[]).await.is_none_or(|reply| reply.status == 400));
}

#[tokio::test]
async fn no_rule_applies_to_the_admin_port() {
    let site = Site::admin().await;
    site.put(NetworkRule { block: true, networks: vec!["0.0.0.0/0".parse().unwrap()], ..rule("all") });
    assert_eq!(site.status("192.0.2.7", "/", &[]).await, Some(200));
}
