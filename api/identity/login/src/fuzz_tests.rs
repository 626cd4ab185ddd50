//! Random forms, cookies and client credentials: each value is read as it was sent, whatever surrounds it.

use axum::body::Body;
use axum::extract::FromRequest as _;
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use http::header::{AUTHORIZATION, COOKIE};
use only1mcp_test_support::fuzz::{JSON_WORDS, fuzz};
use serde_json::Value;

use crate::http_request::HttpRequest;

const WORDS: &[&str] = &["a", "=", "&", ";", ":", "+", " ", "%", "%3D", "%ff", ".", "\"", ",", "é", "😀"];

fn encoded(text: &str) -> String {
    url::form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

#[test]
fn fuzz_parser_login_requests_keep_their_values() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let read = |head: http::request::Builder, form: String| {
        let request = head.body(Body::from(form)).unwrap();
        runtime.block_on(HttpRequest::from_request(request, &())).ok().unwrap()
    };
    fuzz(400, |rng| {
        let [id, secret, state, other_state] = [(); 4].map(|()| rng.some(WORDS, 5).concat());
        let repeated = rng.pick(&[&state, &other_state]);
        let noise = rng.varied("a=1&b=%C3%A9; c=\"2\"", WORDS);
        let basic = STANDARD.encode(format!("{}:{}", encoded(&id), encoded(&secret)));
        let mut cookies = ["login=first.", "login.1=second", "login2=x", "xlogin=x", &noise];
        rng.shuffle(&mut cookies);
        let (some, others) = cookies.split_at(rng.below(cookies.len()));
        let head = http::Request::post(format!("/token?state={}", encoded(&state)))
            .header(AUTHORIZATION, format!("{} {basic}", rng.pick(&["Basic", "basic "])))
            .header(COOKIE, some.join("; ").into_bytes())
            .header(COOKIE, others.join(";").into_bytes());
        let request = read(head, format!("{noise}&st%61te={}", encoded(repeated)));
        assert_eq!(request.get("state"), if *repeated == state { state.as_str() } else { "" }, "{noise}");
        assert_eq!((request.client_id(), request.client_secret()), (id, secret));
        assert_eq!(request.long_cookie("login").as_deref(), Some("firstsecond"), "{cookies:?}");

        let intact = format!(r#"{{"iss":"client","sub":{}}}"#, rng.json(2, &["iss"], &[]));
        let claims = rng.varied(&intact, JSON_WORDS);
        let token = [r#"{"alg":"ES256"}"#, &claims, "signature"].map(|part| URL_SAFE_NO_PAD.encode(part));
        let head = http::Request::post("/token");
        let claimed = read(head, format!("client_assertion={}", token.join("."))).client_id();
        if let Ok(value @ Value::Object(_)) = serde_json::from_str(&claims) {
            assert!(value["iss"] == claimed || (claimed.is_empty() && claims != intact), "{claims}");
        }
    });
}

#[test]
fn a_cookie_that_is_not_ascii_hides_no_other() {
    let line = http::HeaderValue::from_bytes(b"city=K\xf6ln; \xc2\xa0login=other; login=own").unwrap();
    let headers = http::HeaderMap::from_iter([(COOKIE, line)]);
    assert!(crate::cookie_values(&headers, "login").eq(["own"]));
}
