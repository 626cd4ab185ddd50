//! The request for a mail server's access token, and its responses. `api/delivery/sinks` tests the login with that token.

use only1mcp_senders::{MailClient, SendError};
use serde_json::json;

fn access_token(status: u16, body: impl ToString) -> Result<String, SendError> {
    MailClient::access_token(&http::Response::builder().status(status).body(body.to_string().into()).unwrap())
}

#[test]
fn scope_is_that_of_exchange_online_unless_set() {
    let client = MailClient {
        token_url: "https://login.example/token",
        client_id: "app",
        client_secret: "a&b",
        scope: "",
    };
    for (scope, encoded) in
        [("", "https%3A%2F%2Foutlook.office365.com%2F.default"), ("mail send", "mail+send")]
    {
        let request = MailClient { scope, ..client }.request().unwrap();
        let form = format!("grant_type=client_credentials&client_id=app&client_secret=a%26b&scope={encoded}");
        assert_eq!((request.method().as_str(), request.body().as_slice()), ("POST", form.as_bytes()));
    }
}

#[test]
fn errors_keep_their_code_and_drop_their_description() {
    assert_eq!(access_token(200, json!({"token_type": "Bearer", "access_token": "t"})).unwrap(), "t");
    let refused =
        access_token(401, json!({"error": "invalid_client", "error_description": "sesame is wrong"}));
    assert!(
        matches!(refused, Err(SendError::Refused(why)) if why.contains("401 invalid_client") && !why.contains("sesame"))
    );
    assert!(matches!(access_token(200, "<html>"), Err(SendError::Refused(_))));
    for status in [429, 503] {
        assert!(matches!(access_token(status, ""), Err(SendError::Unavailable(_))));
    }
}
