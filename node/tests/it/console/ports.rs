//! The console's addresses: custom domains, dedicated clusters, and `console.port`.

use std::sync::Arc;

use hyper::Method;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::browser::{Browser, header, values};
use crate::cluster::Cluster;

const LOGIN: &str = "/console/-/login";

pub async fn domains_and_dedicated_clusters_choose_the_login(cluster: &Cluster) {
    let provider_link = |html: String| values(&html, "href=\"").find(|link| link.contains("/-/provider?"));
    let page = async |host, path: &str| {
        Browser::new(cluster).send(Method::GET, path, &[("host", host)], "").await.text()
    };
    cluster.ctl(1, &["tenant", "update", "acme", "--custom-domain", "acme.example", "--wait"]).await;
    let link = provider_link(page("acme.example", LOGIN).await).unwrap();
    assert!(link.starts_with("https://acme.example/console/-/provider?tenant=acme"), "{link}");
    let link = provider_link(page("other.example", "/console/-/login?tenant=acme").await).unwrap();
    assert!(
        link.starts_with(&cluster.http_url(1)),
        "a login returns to a host that the request chose: {link}"
    );

    cluster
        .ctl(1, &["tenant", "update", "globex", "--dedicated-cluster", &cluster.http_url(9), "--wait"])
        .await;
    let html = page("mcp.example", "/console/-/login?tenant=globex").await;
    assert!(html.contains("has its own console") && provider_link(html.clone()).is_none(), "{html}");
}

/// Returns the whole response of the admin port.
async fn get_from_admin_port(cluster: &Cluster, node: usize, path: &str, cookie: &str) -> String {
    let host = format!("127.0.0.1:{}", cluster.http_port(node) + 2);
    let config = only1mcp_node::tls::client_config(&cluster.path("pki/ca.pem"), None, &[]).unwrap();
    let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
    let socket = TcpStream::connect(&host).await.unwrap();
    let mut stream = connector.connect("localhost".try_into().unwrap(), socket).await.unwrap();
    let request =
        format!("GET {path} HTTP/1.1\r\nhost: {host}\r\ncookie: {cookie}\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response
}

async fn restart_with(cluster: &mut Cluster, node: usize, section: &str) {
    let file = cluster.path(&format!("node-{node}.yaml"));
    let config = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, config.replace("console:\n  port: http\n", section)).unwrap();
    cluster.kill(node);
    cluster.restart(node).await;
}

pub async fn console_is_on_the_admin_port_by_default_or_off(cluster: &mut Cluster) {
    restart_with(cluster, 2, "console: { port: none }\n").await;
    restart_with(cluster, 3, "").await;
    let cluster = &*cluster;
    for (node, path) in
        [(2, "/"), (2, LOGIN), (2, "/console/acme/keys"), (3, "/"), (3, LOGIN), (3, "/console/acme/keys")]
    {
        let answer = cluster.get(node, path, Some(&cluster.root_key())).await;
        assert!(answer.status == 404 && answer.text().contains("console.port"), "node {node} serves {path}");
    }
    for node in [1, 2] {
        assert!(
            get_from_admin_port(cluster, node, LOGIN, "").await.starts_with("HTTP/1.1 404"),
            "node {node}"
        );
    }
    // The pages of a login need no console.
    let account = cluster.get(2, "/t/acme/account", None).await.text();
    let styles = values(&account, "rel=\"stylesheet\" href=\"").next().unwrap();
    assert!(cluster.get(2, &styles, None).await.text().contains("--accent"));

    // A person logs in at the HTTP port, and returns to the admin port.
    let field = |response: &str, name: &str| {
        let value = response.lines().find_map(|line| line.strip_prefix(name));
        value.unwrap_or_else(|| panic!("no {name} in {response}")).to_owned()
    };
    let start = get_from_admin_port(cluster, 3, "/console/-/provider?tenant=acme&provider=example", "").await;
    let mut browser = Browser::new(cluster);
    let (people, _) = browser.follow(&field(&start, "location: ")).await;
    let back = browser.get(&format!("{people}&person=Ann")).await;
    let callback = header(&browser.get(header(&back, "location")).await, "location").to_owned();
    let callback = callback.strip_prefix(&format!("https://127.0.0.1:{}", cluster.http_port(3) + 2)).unwrap();
    let session = field(
        &get_from_admin_port(cluster, 3, callback, &field(&start, "set-cookie: ")).await,
        "set-cookie: ",
    );
    assert!(session.contains("; Secure;"), "{session}");
    assert!(
        get_from_admin_port(cluster, 3, "/console/acme/me/keys", &session).await.starts_with("HTTP/1.1 200")
    );
}
