//! scim2-cli checks the service, since our own tests share our reading of the RFCs.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use http::{HeaderMap, Method, StatusCode, Uri};
use only1mcp_scim::{Request, refusal, serve};
use only1mcp_test_support::peers::peer;

use crate::memory::Memory;

#[tokio::test]
async fn extended_scim2_cli_finds_no_fault() {
    let peer = peer("scim2");
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/scim/v2", listener.local_addr().unwrap());
    let (store, base) = (Arc::new(Memory::default()), url.clone());
    let handle = move |method: Method, uri: Uri, headers: HeaderMap, body: Bytes| async move {
        if headers.get("authorization").is_none_or(|given| given != "Bearer sesame") {
            return refusal(StatusCode::UNAUTHORIZED, "a key is needed").map(Body::from);
        }
        let path = uri.path().strip_prefix("/scim/v2/").unwrap().replace('+', "%2B");
        let path: String = url::form_urlencoded::parse(path.as_bytes()).map(|(path, _)| path).collect();
        let query = uri.query().unwrap_or_default();
        serve(&*store, Request { method: &method, base: &base, path: &path, query, body: &body })
            .await
            .map(Body::from)
    };
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(handle)).into_future());

    let mut command = tokio::process::Command::new(peer);
    command.args(["--url", &url, "--header", "Authorization: Bearer sesame", "test"]).kill_on_drop(true);
    let output =
        tokio::time::timeout(Duration::from_secs(180), command.output()).await.expect("it hangs").unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{printed}{}", String::from_utf8_lossy(&output.stderr));
    assert!(printed.matches("SUCCESS").count() > 100, "{printed}");
}
