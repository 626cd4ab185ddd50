//! Builds the request for a mail server's access token, and reads the response. The caller sends it.
//! Source: RFC 6749, 4.4; Microsoft, "Authenticate an IMAP, POP or SMTP connection using OAuth".

use http::header::{ACCEPT, CONTENT_TYPE};
use http::{Request, Response};
use serde_json::Value;

use crate::SendError;
use crate::error::refused;

const EXCHANGE_SCOPE: &str = "https://outlook.office365.com/.default";

/// An application that may send mail, with client credentials.
#[derive(Clone, Copy)]
pub struct MailClient<'a> {
    pub token_url: &'a str,
    pub client_id: &'a str,
    pub client_secret: &'a str,
    /// Empty for Exchange Online.
    pub scope: &'a str,
}

impl MailClient<'_> {
    pub fn request(&self) -> Result<Request<Vec<u8>>, SendError> {
        let fields = [
            ("grant_type", "client_credentials"),
            ("client_id", self.client_id),
            ("client_secret", self.client_secret),
            ("scope", if self.scope.is_empty() { EXCHANGE_SCOPE } else { self.scope }),
        ];
        let form = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        Request::post(self.token_url)
            .header(ACCEPT, "application/json")
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(form.into_bytes())
            .map_err(|_| refused("write the token_url of the mail sender as https://host/path"))
    }

    pub fn access_token(response: &Response<Vec<u8>>) -> Result<String, SendError> {
        let (status, body) =
            (response.status(), serde_json::from_slice::<Value>(response.body()).unwrap_or_default());
        let text = |name: &str| body.get(name).and_then(Value::as_str).unwrap_or_default();
        if status.is_success() && !text("access_token").is_empty() {
            return Ok(text("access_token").to_owned());
        }
        let code: String =
            text("error").chars().filter(|c| c.is_ascii_alphanumeric() || *c == '_').take(64).collect();
        let why = format!("the token endpoint gives no token for mail (status {} {code})", status.as_u16());
        Err(if status.is_server_error() || status.as_u16() == 429 {
            SendError::Unavailable(format!("{why}: try again"))
        } else {
            refused(format!("{why}: check client_id, scope, and the client secret in password"))
        })
    }
}
