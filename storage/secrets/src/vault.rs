//! Reads secrets from Vault's KV secrets engine, version 2.

use only1mcp_cluster::SecretState::{Denied, Invalid, Missing, Unavailable};
use only1mcp_keys::vault::{VaultClient, VaultError};
use serde_json::Value;

use crate::config::VaultSecretsConfig;
use crate::prefixes::below;
use crate::source::{Failure, Secret};

pub(crate) struct KeyValue {
    client: VaultClient,
    mount: Option<String>,
}

impl KeyValue {
    pub(crate) fn new(config: &VaultSecretsConfig) -> Self {
        Self { client: VaultClient::new(config.server()), mount: config.mount.clone() }
    }

    pub(crate) async fn read(&self, path: &str) -> Result<Secret, Failure> {
        let parts = match &self.mount {
            Some(mount) => below(mount, path).map(|name| (mount.trim_end_matches('/'), name)),
            None => path.split_once('/'),
        };
        let (mount, name) = parts.ok_or_else(|| Failure::new(Invalid, "the path is not below a mount"))?;
        let body = self.client.request(http::Method::GET, &format!("{mount}/data/{name}"), None).await;
        let body = body.map_err(failure)?;
        match (body.pointer("/data/metadata/version").and_then(Value::as_u64), body.pointer("/data/data")) {
            (Some(version), Some(data @ Value::Object(_))) => {
                Secret::new(version.to_string(), data.to_string())
            }
            _ => Err(Failure::new(Invalid, "the mount is not a KV engine of version 2")),
        }
    }
}

fn failure(error: VaultError) -> Failure {
    let (state, problem) = match error {
        VaultError::Unavailable(_) => {
            (Unavailable, "Vault is unreachable or sealed; the node's log has the cause")
        }
        VaultError::Login(_) => (Denied, "the node cannot log in to Vault; its log has the cause"),
        // Vault does not say whether the token has expired or was revoked.
        VaultError::Denied(ref detail) if detail.contains("invalid token") => {
            (Unavailable, "Vault does not accept the node's token: renew it")
        }
        VaultError::Denied(_) => (Denied, "Vault denies the node access: check its policy and token"),
        VaultError::NotFound(_) => (Missing, "Vault has no such KV version 2 secret, or it is deleted"),
        VaultError::Invalid(_) => (Invalid, "Vault rejects the request; the node's log has the cause"),
    };
    Failure::new(state, problem).caused_by(error.to_string())
}
