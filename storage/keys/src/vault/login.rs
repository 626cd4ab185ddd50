//! Gets a token. Renewal ends at a maximum lifetime, so a node logs in again instead, from the current credential file.

use std::time::Duration;

use http::{HeaderValue, Method};
use serde_json::{Value, json};
use tokio::time::Instant;
use zeroize::Zeroizing;

use super::transport::{Transport, VaultError};

/// After this time a login is repeated, so that restart checks notice expired credentials.
const REUSE: Duration = Duration::from_secs(3_600);
/// By default, Vault locks an AppRole for all its users after five failures, and forgets failures after 15 minutes.
const REJECTED_PAUSE: Duration = Duration::from_secs(16 * 60);

/// The last login, whose result stands until it expires or the credential changes.
#[derive(Default)]
pub(super) struct Login(Option<Attempt>);

struct Attempt {
    credential: Zeroizing<String>,
    result: Result<HeaderValue, VaultError>,
    until: Instant,
}

fn header(token: &str) -> Result<HeaderValue, VaultError> {
    let mut value = HeaderValue::from_str(token)
        .map_err(|_| VaultError::Login("the token must be a single line".into()))?;
    value.set_sensitive(true);
    Ok(value)
}

impl Login {
    /// Returns a token, and whether it comes from an earlier login.
    pub async fn token(&mut self, transport: &Transport<'_>) -> Result<(HeaderValue, bool), VaultError> {
        let auth = &transport.config.auth;
        let file = auth.secret_files().pop().ok_or_else(|| VaultError::Login("auth is empty".into()))?;
        let text = only1mcp_text::read(file).map_err(|error| VaultError::Login(error.to_string()))?;
        let credential = Zeroizing::new(text.trim().to_owned());
        if credential.is_empty() {
            return Err(VaultError::Login(format!("{} is empty", file.display())));
        }
        if let Some(last) =
            self.0.as_ref().filter(|last| last.credential == credential && Instant::now() < last.until)
        {
            return Ok((last.result.clone()?, true));
        }
        let (mount, body) = match (&auth.approle, &auth.kubernetes) {
            (Some(app), _) => (&app.mount, json!({"role_id": app.role_id, "secret_id": *credential})),
            (None, Some(pod)) => (&pod.mount, json!({"role": pod.role, "jwt": *credential})),
            (None, None) => return Ok((header(&credential)?, false)),
        };
        let (path, began) = (format!("auth/{}/login", mount.trim_matches('/')), Instant::now());
        let (result, lasts) = match transport.send(&Method::POST, &path, None, Some(&body)).await {
            Ok(response) => {
                let token = response.pointer("/auth/client_token").and_then(Value::as_str);
                let token = token.ok_or_else(|| VaultError::Login(format!("{path} returned no token")))?;
                let lease = response.pointer("/auth/lease_duration").and_then(Value::as_u64);
                let lease = lease.filter(|seconds| *seconds > 0).map(Duration::from_secs);
                (Ok(header(token)?), lease.map_or(REUSE, |lease| REUSE.min(lease / 2)))
            }
            Err(error @ VaultError::Unavailable(_)) => return Err(error),
            Err(error) => {
                let detail = error.to_string().replace(credential.as_str(), "[redacted]");
                // Vault also refuses a login when it cannot reach the Kubernetes API.
                if auth.kubernetes.is_some() && self.0.is_some() {
                    return Err(VaultError::Unavailable(format!(
                        "a login that worked before is refused: {detail}"
                    )));
                }
                if auth.approle.is_none() || !matches!(error, VaultError::Invalid(_)) {
                    return Err(VaultError::Login(detail));
                }
                let advice = format!("the next attempt is in 16 minutes, or when {} changes", file.display());
                (Err(VaultError::Login(format!("{detail}; {advice}"))), REJECTED_PAUSE)
            }
        };
        self.0 = Some(Attempt { credential, result: result.clone(), until: began + lasts });
        Ok((result?, false))
    }

    /// Discards `token`, unless another request has replaced it already.
    pub fn discard(&mut self, token: &HeaderValue) {
        self.0.take_if(|last| last.result.as_ref() == Ok(token));
    }
}
