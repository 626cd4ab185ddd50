use std::cell::RefCell;

use futures_util::FutureExt as _;
use http::{Request, Response};
use serde_json::json;

use super::TokenErrorKind::{Client, Grant, Malformed, Other, Unavailable};
use super::*;

const TOKEN: (u16, &str) = (200, r#"{"access_token":"t"}"#);
const WRONG_CLIENT: (u16, &str) = (401, r#"{"error":"invalid_client"}"#);

fn client() -> TokenClient<'static> {
    TokenClient::new("https://sso.example/token", "app", "open sesame")
}

/// Returns the result and the requests. All responses must be used. Status 0 is a broken connection.
fn exchange(
    client: TokenClient<'_>,
    responses: &[(u16, &str)],
) -> (Result<Tokens, TokenError>, Vec<Request<Vec<u8>>>) {
    let requests = RefCell::new(Vec::new());
    let send = |request| {
        let (status, body) = responses[requests.borrow().len()];
        requests.borrow_mut().push(request);
        std::future::ready(
            Response::builder().status(status).body(body.into()).map_err(|_| "reset".to_owned()),
        )
    };
    let result = client.request(&[("refresh_token", "r/123"), ("scope", "")], send).now_or_never().unwrap();
    assert_eq!(requests.borrow().len(), responses.len());
    (result, requests.into_inner())
}

fn error(status: u16, body: impl ToString) -> TokenError {
    exchange(TokenClient { may_fall_back: false, ..client() }, &[(status, &body.to_string())])
        .0
        .err()
        .unwrap()
}

#[test]
fn secret_moves_to_the_form_when_the_client_is_rejected() {
    for refusal in [WRONG_CLIENT, (400, ""), (400, "error=invalid_request"), (200, "error=bad_client_secret")]
    {
        let (result, requests) = exchange(client(), &[refusal, TOKEN]);
        assert_eq!(result.unwrap().auth, ClientAuth::Form);
        assert_eq!(requests[0].headers()["authorization"], "Basic YXBwOm9wZW4rc2VzYW1l");
        assert_eq!(requests[0].body(), b"refresh_token=r%2F123");
        assert!(!requests[1].headers().contains_key("authorization"));
        assert_eq!(requests[1].body(), b"refresh_token=r%2F123&client_id=app&client_secret=open+sesame");
    }
}

#[test]
fn grant_that_may_be_used_up_is_not_sent_again() {
    for response in [(0, ""), (503, ""), (200, "{}"), (401, "error=invalid_grant")] {
        assert!(exchange(client(), &[response]).0.is_err());
    }
}

#[test]
fn public_client_sends_its_id_once() {
    let (_, requests) = exchange(TokenClient { client_secret: "", ..client() }, &[WRONG_CLIENT]);
    assert_eq!(requests[0].body(), b"refresh_token=r%2F123&client_id=app");
}

#[test]
fn second_attempt_is_reported_too() {
    let after = |second| exchange(client(), &[WRONG_CLIENT, second]).0.err().unwrap();
    assert_eq!(after(WRONG_CLIENT).cause, "invalid_client");
    assert!(after((401, "error=invalid_client&error_description=expired")).cause.ends_with("expired"));
    assert_eq!([after((0, "")).kind, after((400, "error=invalid_grant")).kind], [Unavailable, Grant]);
}

#[test]
fn errors_are_classified() {
    for (status, code, kind) in [
        (400, "interaction_required", Grant),
        (200, "invalid_refresh_token", Grant),
        (403, "access_denied", Grant),
        (401, "access_denied", Client),
        (403, "unauthorized_client", Other),
        (200, "unheard_of", Other),
        (403, "", Malformed),
        (200, "ratelimited", Unavailable),
        (400, "temporarily_unavailable", Unavailable),
        (429, "invalid_client", Unavailable),
        (503, "invalid_grant", Unavailable),
    ] {
        assert_eq!(error(status, json!({"error": code})).kind, kind, "{status} {code}");
    }
}

#[test]
fn descriptions_are_printable_bounded_and_redacted() {
    let cause = |text: &str| error(400, json!({"error": "e", "error_description": text})).cause;
    for secret in ["open sesame", "open+sesame", "YXBwOm9wZW4rc2VzYW1l", "r/123", "r%2F123"] {
        assert_eq!(cause(&format!("bad\n\u{1b}{secret}")), "e: bad ?[redacted]");
    }
    let padding = "x".repeat(293);
    assert_eq!(cause(&format!("{padding}open sesame")), format!("e: {padding}[red"));
    assert_eq!(error(400, json!({"error": {"type": "e", "message": "why"}})).cause, "e: why");
}

#[test]
fn lifetimes_are_read_in_any_form() {
    for (given, read) in
        [("60", Some(60)), ("\"60\"", Some(60)), ("59.9", Some(59)), ("0", None), ("-1", None)]
    {
        let body = format!(r#"{{"access_token":"t","error":null,"expires_in":{given}}}"#);
        assert_eq!(exchange(client(), &[(200, &body)]).0.unwrap().expires_in_s, read);
    }
}
