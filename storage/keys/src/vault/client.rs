//! Authenticated requests to Vault.

use std::fmt;
use std::sync::Arc;

use http::Method;
use parking_lot::Mutex;
use serde_json::Value;

use super::config::VaultConfig;
use super::login::Login;
use super::transport::{Transport, VaultError};

type SharedLogin = Arc<tokio::sync::Mutex<Login>>;

/// Restart checks and backups create clients all the time. Each login would leave a token in Vault.
static LOGINS: Mutex<Vec<(VaultConfig, SharedLogin)>> = Mutex::new(Vec::new());

/// A client that logs in when needed.
pub struct VaultClient {
    config: VaultConfig,
    login: SharedLogin,
}

impl fmt::Debug for VaultClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("VaultClient").field(&self.config.address).finish()
    }
}

impl VaultClient {
    /// Reads no file and sends no request.
    pub fn new(config: VaultConfig) -> Self {
        let mut logins = LOGINS.lock();
        let known = logins.iter().find(|(other, _)| *other == config).map(|(_, login)| login.clone());
        let login = known.unwrap_or_else(|| {
            let login = SharedLogin::default();
            logins.push((config.clone(), login.clone()));
            login
        });
        Self { config, login }
    }

    /// Returns the response's body, or null if it has none. `path` is below `/v1/`, and must be URL-safe.
    pub async fn request(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Value, VaultError> {
        let transport = Transport::new(&self.config)?;
        let (token, is_reused) = self.login.lock().await.token(&transport).await?;
        let result = transport.send(&method, path, Some(&token), body).await;
        // A revoked token and a missing permission have the same status. Only the first needs a new login.
        if !is_reused
            || !matches!(result, Err(VaultError::Denied(_)))
            || transport.send(&Method::GET, "auth/token/lookup-self", Some(&token), None).await.is_ok()
        {
            return result;
        }
        self.login.lock().await.discard(&token);
        let (token, _) = self.login.lock().await.token(&transport).await?;
        transport.send(&method, path, Some(&token), body).await
    }
}
