//! The request for a mail server's access token, and its responses. `api/delivery/sinks` tests the login with that token.

use std::future::ready;

use only1mcp_senders::{MailClient, SendError};
use serde_json::json;

const CLIENT: MailClient<'_> = MailClient {
    token_url: "https://login.example/token",
    client_id: "app",
    client_secret: "sesame",
    scope: "",
};

async fn access_token(status: u16, body: impl ToString) -> Result<String, SendError> {
    let response = || http::Response::builder().status(status).body(body.to_string().into()).unwrap();
    CLIENT.access_token(|_| ready(Ok(response()))).await
}

#[tokio::test]
async fn scope_is_that_of_exchange_online_unless_set() {
    for (scope, encoded) in
        [("", "https%3A%2F%2Foutlook.office365.com%2F.default"), ("mail send", "mail+send")]
    {
        let form =
            format!("grant_type=client_credentials&scope={encoded}&client_id=app&client_secret=sesame");
        let send = |request: http::Request<Vec<u8>>| {
            assert_eq!(request.body(), form.as_bytes());
            ready(Ok(http::Response::new(json!({"access_token": "t"}).to_string().into())))
        };
        assert_eq!(MailClient { scope, ..CLIENT }.access_token(send).await.unwrap(), "t");
    }
}

#[tokio::test]
async fn errors_keep_their_description_without_the_secret() {
    let refused =
        access_token(401, json!({"error": "invalid_client", "error_description": "sesame is wrong"})).await;
    assert!(
        matches!(refused, Err(SendError::Refused(why)) if why.contains("401 invalid_client: [redacted] is wrong"))
    );
    assert!(matches!(access_token(200, "<html>").await, Err(SendError::Refused(_))));
    for status in [429, 503] {
        assert!(matches!(access_token(status, "").await, Err(SendError::Unavailable(_))));
    }
}
