//! Submits email to a mail server.

use only1mcp_outbound::Connector;
use tokio::time::{Duration, sleep};

use crate::{Letter, SendError, smtp};

/// For the connector of a [`Mail`].
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The pauses between attempts whose result somebody waits for.
pub const QUICK_RETRY_PAUSES: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(2)];

/// A mail server and the account to use there.
#[derive(Clone, Copy)]
pub struct Mail<'a> {
    /// `smtps://host[:465]`, or `smtp://host[:587]`, which requires STARTTLS except on loopback without `authority`.
    pub url: &'a str,
    /// Certificates in PEM that are trusted beside the system's. May be empty.
    pub authority: &'a str,
    /// Empty where the server asks for no login.
    pub user: &'a str,
    pub password: &'a str,
    /// An OAuth access token, see [`crate::MailClient`]. With one, the login is by XOAUTH2 and needs no password.
    pub access_token: Option<&'a str>,
    /// `gate@example.com` or `Gate <gate@example.com>`.
    pub from: &'a str,
    pub connector: &'a Connector,
}

impl Mail<'_> {
    /// Makes one attempt. A slow server can take many minutes, and canceling the attempt risks a duplicate.
    pub async fn send(&self, letter: &Letter<'_>) -> Result<(), SendError> {
        Box::pin(smtp::submit(self, letter)).await
    }

    /// Like [`Mail::send`], but retries temporary failures after [`QUICK_RETRY_PAUSES`].
    pub async fn send_with_retries(&self, letter: &Letter<'_>) -> Result<(), SendError> {
        for pause in QUICK_RETRY_PAUSES {
            match self.send(letter).await {
                Err(SendError::Unavailable(_) | SendError::Unconfirmed(_)) => sleep(pause).await,
                settled => return settled,
            }
        }
        self.send(letter).await
    }
}
