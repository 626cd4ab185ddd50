//! Upstreams behind Squid and nginx, first with the proxy variables and then with `node.yaml`.

use only1mcp_outbound::{Pin, read_certificates};
use serde_json::json;

use super::peers::{Nginx, PROXY_PASSWORD, Squid};
use crate::cluster::{Cluster, eventually};

const BASE_PORT: u16 = 9_700;
const PROXY_PORT: u16 = BASE_PORT + 90;
const TLS_PORT: u16 = BASE_PORT + 91;

/// Registers the upstream `far`, and returns all that `ctl` prints.
async fn register(cluster: &Cluster, tenant: &str, url: &str, flags: &[&str]) -> String {
    let args =
        [&["upstream", "create", "far", "--replace", "--tenant", tenant, "--url", url], flags].concat();
    cluster.try_ctl(1, &cluster.root_key(), &args).await.map_or_else(|error| error, |value| value.to_string())
}

async fn assert_works(cluster: &Cluster, url: &str, flags: &[&str]) {
    let said = register(cluster, "acme", url, flags).await;
    assert!(said.contains("echo"), "{said}");
    let mut client = cluster.client(1, &cluster.key("admin")).await;
    assert_eq!(client.call("far__echo", json!({"text": "through"})).await.text(), Some("through"));
}

async fn assert_fails(cluster: &Cluster, url: &str, flags: &[&str], cause: &str) {
    let said = register(cluster, "acme", url, flags).await;
    assert!(said.contains(cause), "{url} {flags:?}: {said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_upstreams_work_through_squid_and_with_client_certificates() {
    let squid = Squid::start(PROXY_PORT).await;
    let proxy = squid.url();
    let variables = [("http_proxy", proxy.as_str()), ("https_proxy", &proxy), ("no_proxy", "other.test")];
    let mut cluster = Cluster::start_at(BASE_PORT, &[], &variables).await;
    let nginx = Nginx::start(TLS_PORT, cluster.http_port(0).try_into().unwrap()).await;
    // Only Squid knows this name.
    let (secure, plain) =
        (format!("https://inside.test:{TLS_PORT}/mcp"), format!("http://inside.test:{}/mcp", TLS_PORT + 1));
    assert_works(&cluster, &plain, &[]).await;
    eventually("Squid logs the request", async || squid.log().contains(&format!("POST {plain} ann"))).await;
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 2], 0).into()).unwrap();
    for scheme in ["http", "https"] {
        assert_fails(&cluster, &format!("{scheme}://denied.test/mcp"), &[], "the proxy denies access").await;
        let url = format!("{scheme}://{}/mcp", closed.local_addr().unwrap());
        assert_fails(&cluster, &url, &[], "the proxy cannot reach it").await;
    }
    records_have_their_own_tls(&cluster, &nginx, &secure).await;

    let password = cluster.path("proxy-password");
    std::fs::write(&password, "outdated").unwrap();
    let [ca, cert, key] = ["ca", "client", "client-key"].map(|name| nginx.pem(name));
    let section = json!({
        "proxy": {"url": format!("http://127.0.0.1:{PROXY_PORT}"), "user": "ann", "password_file": "proxy-password"},
        "hosts": [{"host": "inside.test", "ca": ca, "cert": cert, "key": key, "tenants": ["acme"]}],
    });
    cluster.restart_with_edit(1, "data_dir:", &format!("outbound: {section}\ndata_dir:")).await;
    for url in [&plain, &secure] {
        assert_fails(&cluster, url, &[], "the proxy rejects the user or the password").await;
    }
    std::fs::write(&password, PROXY_PASSWORD).unwrap();
    eventually("the new password is used", async || {
        register(&cluster, "acme", &plain, &[]).await.contains("echo")
    })
    .await;
    assert_works(&cluster, &secure, &[]).await;
    let said = register(&cluster, "globex", &secure, &[]).await;
    assert!(said.contains("it requires a client certificate"), "{said}");
    let log = cluster.log("node-1.log");
    assert!(log.contains("use a proxy") && !log.contains(PROXY_PASSWORD) && !log.contains("p%40ss"), "{log}");
}

async fn records_have_their_own_tls(cluster: &Cluster, nginx: &Nginx, url: &str) {
    let [ca, cert, key, stranger, stranger_key] =
        ["ca", "client", "client-key", "stranger", "stranger-key"].map(|name| nginx.pem(name));
    let pin = |name| Pin::of(&read_certificates(nginx.pem(name).as_ref()).unwrap()[0]).to_string();
    assert_works(cluster, url, &["--tls-ca", &ca, "--tls-cert", &cert, "--tls-key", &key]).await;
    assert_works(cluster, url, &["--tls-pin", &pin("server"), "--tls-cert", &cert, "--tls-key", &key]).await;
    let shown = cluster.ctl(1, &["upstream", "show", "far", "--tenant", "acme"]).await;
    assert_eq!(shown["tls"]["client_certificate"], pin("client"));
    let cases: [(&[&str], &str); 7] = [
        (&[], "no trusted authority"),
        (&["--tls-ca", &ca], "it requires a client certificate"),
        (
            &["--tls-ca", &ca, "--tls-cert", &stranger, "--tls-key", &stranger_key],
            "it rejects the client certificate",
        ),
        (&["--tls-pin", &pin("ca")], &pin("server")),
        (&["--tls-pin", "abc"], "64 hexadecimal digits"),
        (&["--tls-cert", &cert, "--tls-key", &stranger_key], "the key does not belong"),
        (&["--tls-cert", &key, "--tls-key", &key], "certificates are not secret"),
    ];
    for (flags, cause) in cases {
        assert_fails(cluster, url, flags, cause).await;
    }
}
