//! Keys in the transit engine. Vault's `datakey` and `rewrap` take no associated data, so they are not used.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Method;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::{TransitConfig, VaultClient, VaultError};
use crate::provider::{KeyError, ProviderKind, Wrapped};
use crate::service::{KeyService, Reply, names};

const NAME: &str = "Vault";
const AEAD_TYPES: [&str; 4] = ["aes256-gcm96", "aes128-gcm96", "chacha20-poly1305", "xchacha20-poly1305"];

#[derive(Debug)]
pub(crate) struct Transit {
    client: VaultClient,
    mount: String,
}

impl From<VaultError> for KeyError {
    fn from(error: VaultError) -> Self {
        match error {
            VaultError::Unavailable(detail) => Self::Unavailable { provider: NAME, detail },
            VaultError::Invalid(detail)
                if detail.contains("authentication failed") || detail.contains("invalid ciphertext") =>
            {
                Self::Wrong { provider: NAME, detail }
            }
            other => refused(other.to_string()),
        }
    }
}

fn refused(detail: String) -> KeyError {
    KeyError::Refused { provider: NAME, detail }
}

fn lacks(field: &str) -> KeyError {
    refused(format!("its response has no valid {field}: check that keys.vault.mount is a transit engine"))
}

fn text<'a>(response: &'a Value, field: &str) -> Result<&'a str, KeyError> {
    response.get("data").and_then(|data| data.get(field)?.as_str()).ok_or_else(|| lacks(field))
}

impl Transit {
    pub fn new(config: &TransitConfig) -> Self {
        Self { client: VaultClient::new(config.server()), mount: config.mount.trim_matches('/').to_owned() }
    }

    async fn send(&self, method: Method, path: String, body: Option<Value>) -> Result<Value, VaultError> {
        self.client.request(method, &format!("{}/{path}", self.mount), body.as_ref()).await
    }

    /// Encrypting under a missing key creates it if the policy allows, which would hide a typo or revive a destroyed name.
    async fn ensure_usable(&self, key: &str) -> Result<(), KeyError> {
        let about = match self.send(Method::GET, format!("keys/{key}"), None).await {
            Err(VaultError::NotFound(detail)) => {
                return Err(refused(format!(
                    "{detail}: create the key, or correct its name, mount or namespace"
                )));
            }
            other => other?,
        };
        if AEAD_TYPES.contains(&text(&about, "type")?) && about.pointer("/data/derived") != Some(&json!(true))
        {
            return Ok(());
        }
        Err(refused(format!("key {key} must be of the type aes256-gcm96, and not derived")))
    }
}

impl KeyService for Transit {
    fn kind(&self) -> ProviderKind {
        ProviderKind::Vault
    }

    fn name(&self) -> &'static str {
        NAME
    }

    fn encrypt(&self, key: String, plain: Zeroizing<Vec<u8>>, associated: Vec<u8>) -> Reply<'_, Wrapped> {
        Box::pin(async move {
            self.ensure_usable(&key).await?;
            let body = json!({"plaintext": STANDARD.encode(&*plain), "associated_data": STANDARD.encode(associated)});
            let response = self.send(Method::POST, format!("encrypt/{key}"), Some(body)).await?;
            let ciphertext = text(&response, "ciphertext")?;
            let version = ciphertext.split(':').nth(1).and_then(|part| part.strip_prefix('v')?.parse().ok());
            let key = names::versioned(&key, version.ok_or_else(|| lacks("ciphertext"))?);
            Ok(Wrapped { provider: ProviderKind::Vault, key, bytes: ciphertext.into() })
        })
    }

    fn decrypt(&self, wrapped: Wrapped, associated: Vec<u8>) -> Reply<'_, Zeroizing<Vec<u8>>> {
        Box::pin(async move {
            let ciphertext = String::from_utf8_lossy(&wrapped.bytes);
            let body = json!({"ciphertext": ciphertext, "associated_data": STANDARD.encode(associated)});
            let path = format!("decrypt/{}", names::split(&wrapped.key).0);
            let response = self.send(Method::POST, path, Some(body)).await?;
            STANDARD.decode(text(&response, "plaintext")?).map(Zeroizing::new).map_err(|_| lacks("plaintext"))
        })
    }

    fn create(&self, key: String) -> Reply<'_, ()> {
        Box::pin(async move {
            self.send(Method::POST, format!("keys/{key}"), Some(json!({"type": "aes256-gcm96"}))).await?;
            Ok(())
        })
    }

    fn rotate(&self, key: String) -> Reply<'_, ()> {
        Box::pin(async move {
            self.send(Method::POST, format!("keys/{key}/rotate"), Some(json!({}))).await?;
            Ok(())
        })
    }

    fn delete(&self, key: String) -> Reply<'_, ()> {
        Box::pin(async move {
            self.send(Method::POST, format!("keys/{key}/config"), Some(json!({"deletion_allowed": true})))
                .await?;
            self.send(Method::DELETE, format!("keys/{key}"), None).await?;
            Ok(())
        })
    }

    fn list(&self) -> Reply<'_, Vec<String>> {
        Box::pin(async move {
            // Proxies may not know the method LIST. An engine without keys responds with 404.
            let response = match self.send(Method::GET, "keys?list=true".into(), None).await {
                Err(VaultError::NotFound(_)) => return Ok(Vec::new()),
                other => other?,
            };
            let keys =
                response.pointer("/data/keys").and_then(Value::as_array).ok_or_else(|| lacks("keys"))?;
            Ok(keys.iter().filter_map(Value::as_str).map(str::to_owned).collect())
        })
    }
}
