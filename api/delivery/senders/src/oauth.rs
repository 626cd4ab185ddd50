//! Requests a mail server's access token.
//! Source: RFC 6749, 4.4; Microsoft, "Authenticate an IMAP, POP or SMTP connection using OAuth".

use http::{Request, Response};
use only1mcp_outbound::oauth::{ClientAuth, TokenClient, TokenErrorKind};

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
    pub async fn access_token<F>(&self, send: impl Fn(Request<Vec<u8>>) -> F) -> Result<String, SendError>
    where
        F: Future<Output = Result<Response<Vec<u8>>, String>>,
    {
        const FAILED: &str = "the token endpoint gives no token for mail";
        let scope = if self.scope.is_empty() { EXCHANGE_SCOPE } else { self.scope };
        let client = TokenClient {
            auth: ClientAuth::Form,
            ..TokenClient::new(self.token_url, self.client_id, self.client_secret)
        };
        let error =
            match client.request(&[("grant_type", "client_credentials"), ("scope", scope)], send).await {
                Ok(tokens) => return tokens.access_token.ok_or_else(|| refused(FAILED)),
                Err(error) => error,
            };
        let status =
            error.status.filter(|_| !error.code.is_empty()).map(|status| format!("status {status} "));
        let why = format!("{FAILED} ({}{error})", status.unwrap_or_default());
        Err(if error.kind == TokenErrorKind::Unavailable {
            SendError::Unavailable(format!("{why}: try again"))
        } else {
            refused(format!("{why}: check token_url, client_id, scope, and the client secret in password"))
        })
    }
}
