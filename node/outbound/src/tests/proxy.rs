//! What a proxy receives, how its refusals are reported, and the guard on destinations.

use serde_json::json;
use tokio::io::AsyncReadExt as _;

use super::servers::*;
use crate::{Cause, Connector, Outbound, OutboundError, Settings};

fn through(port: u16) -> Connector {
    configured(json!({"proxy": {"url": format!("127.0.0.1:{port}"), "all_protocols": true}}))
}

#[tokio::test]
async fn plain_http_is_sent_in_absolute_form_with_the_current_password() {
    let ((port, heads), file) =
        (answering("127.0.0.1", &ok("")).await, tempfile::NamedTempFile::new().unwrap());
    std::fs::write(&file, "one\r\n").unwrap();
    let proxy = json!({"url": format!("127.0.0.1:{port}"), "user": "ann", "password_file": file.path()});
    let client = Outbound::with(configured(json!({"proxy": proxy})));
    for credentials in ["YW5uOm9uZQ==", "YW5uOnR3bw=="] {
        get(&client, "http://user:hush@a.test?q").await.unwrap();
        let head = heads.lock().pop().unwrap();
        assert!(head.starts_with("GET http://a.test/?q HTTP/1.1\r\n") && !head.contains("hush"), "{head}");
        assert!(head.contains(&format!("proxy-authorization: Basic {credentials}\r\n")), "{head}");
        std::fs::write(&file, "two").unwrap();
        await_reload().await;
    }
    let (port, heads) = answering("127.0.0.2", &ok("")).await;
    get(&client, &format!("http://127.0.0.2:{port}")).await.unwrap();
    assert_eq!(*heads.lock(), [format!("GET / HTTP/1.1\r\nhost: 127.0.0.2:{port}\r\n\r\n")]);
}

#[tokio::test]
async fn a_tunnel_keeps_the_greeting_of_the_server() {
    let (port, heads) = answering("127.0.0.1", "HTTP/1.1 200 OK\r\n\r\n!").await;
    assert_eq!(through(port).tcp("mail.test", 25).await.unwrap().read_u8().await.unwrap(), b'!');
    assert_eq!(
        ["mail.test", "localhost"].map(|host| through(port).is_tunneled(host, 25)),
        [Ok(true), Ok(false)]
    );
    assert_eq!(through(port).without_proxy().is_tunneled("mail.test", 25), Ok(false));
    assert!(heads.lock()[0].starts_with("CONNECT mail.test:25 HTTP/1.1\r\n"));
}

#[tokio::test]
async fn direct_and_tunneled_connections_have_tcp_keepalive() {
    let (port, _) = answering("127.0.0.1", "HTTP/1.1 200 OK\r\n\r\n").await;
    for (connector, host) in [(through(port).without_proxy(), "127.0.0.1"), (through(port), "mail.test")] {
        let stream = connector.tcp(host, port).await.unwrap().into_std().unwrap();
        assert!(tokio::net::TcpSocket::from_std_stream(stream).keepalive().unwrap(), "{host}");
    }
}

#[tokio::test]
async fn refusals_name_the_proxy_and_only_those_of_tunnels_are_unsent() {
    for (scheme, head, cause) in [
        ("https", "403 No", Some(Cause::ProxyDenied(403))),
        ("https", "407 No", Some(Cause::ProxyCredentialsRequired)),
        ("https", "502 No", Some(Cause::ProxyFailed(502))),
        ("http", "407 No", Some(Cause::ProxyCredentialsRequired)),
        ("http", "502 No\r\nproxy-status: p; error=dns_error", Some(Cause::ProxyFailed(502))),
        ("http", "503 No\r\nx-squid-error: ERR_CONNECT_FAIL 111", Some(Cause::ProxyFailed(503))),
        ("http", "502 No\r\nx-squid-error: ERR_ZERO_SIZE_OBJECT 0", None),
        ("http", "403 No", None),
    ] {
        let (port, _) =
            answering("127.0.0.1", &format!("HTTP/1.1 {head}\r\ncontent-length: 0\r\n\r\n")).await;
        let sent = get(&Outbound::with(through(port)), &format!("{scheme}://a.test/")).await;
        let expected = cause.map(|cause| OutboundError { cause, is_unsent: scheme == "https" });
        assert_eq!(sent.err(), expected, "{head}");
    }
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let error = through(closed.local_addr().unwrap().port()).tcp("a.test", 1).await.unwrap_err();
    assert_eq!(error.to_string(), "no connection to the proxy: connection refused");
}

#[tokio::test]
async fn untrusted_urls_do_not_reach_this_host_with_or_without_a_proxy() {
    let ((port, _), (proxy, heads)) =
        (answering("127.0.0.1", &ok("")).await, answering("127.0.0.1", &ok("")).await);
    for settings in [Settings::default(), Settings::with_tunnel(&format!("127.0.0.1:{proxy}")).unwrap()] {
        let connector = Connector::new(PATIENCE).with_settings(settings.into());
        for host in ["127.0.0.1", "localhost", "0x7f.1", "2130706433", "[::ffff:127.0.0.1]"] {
            let url = format!("http://{host}:{port}/");
            assert_eq!(
                get(&Outbound::with(connector.clone().public_only()), &url).await,
                Err(Cause::NotPublic.into())
            );
            get(&Outbound::with(connector.clone()), &url).await.unwrap();
        }
    }
    assert_eq!(heads.lock().len(), 5);
}

#[tokio::test]
async fn fetch_is_bounded_in_size_and_time() {
    let client = Outbound::new(PATIENCE, &[]);
    for (bytes, cause) in [(100, None), (101, Some(Cause::TooLarge { bytes_max: 100 }))] {
        let (port, _) = answering("127.0.0.1", &ok(&"x".repeat(bytes))).await;
        assert_eq!(
            get(&client, &format!("http://127.0.0.1:{port}")).await.err().map(|error| error.cause),
            cause
        );
    }
    let (port, heads) = answering("127.0.0.1", "").await;
    let url = format!("http://127.0.0.1:{port}");
    let skip_the_wait = async {
        while heads.lock().is_empty() {
            tokio::task::yield_now().await;
        }
        tokio::time::pause();
    };
    let error = tokio::join!(get(&client, &url), skip_the_wait).0.unwrap_err();
    assert!(error.is_timeout() && !error.is_unsent());
}

#[test]
fn errors_in_settings_name_their_field() {
    for (section, field) in [
        (json!({"proxy": {"url": "socks5://p.test"}}), "proxy.url: "),
        (json!({"proxy": {"url": "p.test", "password_file": "absent"}}), "proxy.user: "),
        (json!({"proxy": {"url": "ann@p.test", "password_file": "absent"}}), "proxy.password_file: "),
        (json!({"proxy": {"url": "p.test", "no_proxy": ["10.0.0.0/33"]}}), "proxy.no_proxy: "),
        (json!({"ca": "absent"}), "ca: "),
        (json!({"hosts": [{"host": "https://a.test"}]}), "hosts[0].host: "),
        (json!({"hosts": [{"host": "a.test", "pins": ["ab"]}]}), "hosts[0].pins: "),
        (json!({"hosts": [{"host": "a.test", "key": "absent"}]}), "hosts[0].cert: "),
    ] {
        let error = Settings::from_config(&serde_json::from_value(section).unwrap()).unwrap_err();
        assert!(error.0.starts_with(field), "{error}");
    }
}

#[tokio::test]
async fn a_closed_port_refuses_tenants_also_while_a_connection_is_open() {
    // No other test uses this address, so the port stays closed without harm.
    let (port, heads) = answering("127.0.0.9", &ok("")).await;
    crate::close_to_tenants(([127, 0, 0, 9], port).into());
    let (client, url) =
        (Outbound::with(configured(json!({})).without_proxy()), format!("http://127.0.0.9:{port}"));
    for (tenant, expected) in [("system", None), ("acme", Some(Cause::OffLimits.into()))] {
        assert_eq!(get(&client.on_behalf_of(crate::Requester::tenant(tenant)), &url).await.err(), expected);
    }
    assert_eq!(heads.lock().len(), 1);
}
