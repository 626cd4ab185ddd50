//! What a secret manager returns.

use futures_util::future::BoxFuture;
use only1mcp_cluster::SecretState;
use only1mcp_domain::secret_reference::Manager;
use serde_json::Value;
use zeroize::Zeroizing;

use crate::aws::SecretsManager;
use crate::config::SecretsConfig;
use crate::vault::KeyValue;

/// Source: the largest secret in AWS Secrets Manager.
const SECRET_BYTES_MAX: usize = 64 << 10;

pub trait SecretSource: Send + Sync + 'static {
    /// Reads the current version.
    fn read<'a>(&'a self, manager: Manager, path: &'a str) -> BoxFuture<'a, Result<Secret, Failure>>;
}

/// One version of a secret. All its keys are read together, so a user name and its password never mismatch.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret {
    pub(crate) version: String,
    text: Zeroizing<String>,
}

impl Secret {
    /// Errors: it is too large.
    pub fn new(version: String, text: String) -> Result<Self, Failure> {
        let text = Zeroizing::new(text);
        if text.len() > SECRET_BYTES_MAX {
            return Err(Failure::new(SecretState::Invalid, "the secret is larger than 64 KiB"));
        }
        Ok(Self { version, text })
    }

    pub(crate) fn value(&self, key: &str) -> Result<Zeroizing<String>, Failure> {
        let invalid = |problem| Failure::new(SecretState::Invalid, problem);
        let value = if key.is_empty() {
            self.text.clone()
        } else {
            let Ok(Value::Object(mut members)) = serde_json::from_str(&self.text) else {
                return Err(invalid("the secret is not a JSON object: remove #KEY from the reference"));
            };
            Zeroizing::new(match members.remove(key) {
                None | Some(Value::Null) => {
                    return Err(Failure::new(SecretState::Missing, "the secret has no such key"));
                }
                Some(Value::String(text)) => text,
                Some(other) => other.to_string(),
            })
        };
        if value.trim().is_empty() { Err(invalid("the value is empty")) } else { Ok(value) }
    }
}

/// Why there is no value. Only `Unavailable` lets the last one stay in use.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    pub(crate) state: SecretState,
    /// For the tenant's administrators.
    pub(crate) problem: String,
    /// For the node's log, because it can name the operator's hosts and files.
    pub(crate) cause: String,
}

impl Failure {
    pub fn new(state: SecretState, problem: impl Into<String>) -> Self {
        Self { state, problem: problem.into(), cause: String::new() }
    }

    pub(crate) fn caused_by(self, cause: String) -> Self {
        Self { cause, ..self }
    }
}

/// The secret managers of `node.yaml`.
pub struct Managers {
    vault: Option<KeyValue>,
    aws: Option<SecretsManager>,
}

impl Managers {
    pub fn new(config: &SecretsConfig) -> Self {
        Self {
            vault: config.vault.as_ref().map(KeyValue::new),
            aws: config.aws.as_ref().map(SecretsManager::new),
        }
    }
}

impl SecretSource for Managers {
    fn read<'a>(&'a self, manager: Manager, path: &'a str) -> BoxFuture<'a, Result<Secret, Failure>> {
        match (manager, &self.vault, &self.aws) {
            (Manager::Vault, Some(vault), _) => Box::pin(vault.read(path)),
            (Manager::Aws, _, Some(aws)) => Box::pin(aws.read(path)),
            _ => Box::pin(async {
                Err(Failure::new(SecretState::Denied, "the secret manager is not configured"))
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_select_members_and_size_is_bounded() {
        let value = |text: &str, key| {
            let found = Secret::new("1".to_owned(), text.to_owned()).and_then(|secret| secret.value(key));
            found.map(|value| value.to_string()).map_err(|failure| failure.state)
        };
        let object = r#"{"a": "x", "port": 5432, "blank": " "}"#;
        assert_eq!(["a", "port", ""].map(|key| value(object, key).unwrap()), ["x", "5432", object]);
        assert_eq!(value(object, "b"), Err(SecretState::Missing));
        assert_eq!(value(object, "blank"), Err(SecretState::Invalid));
        assert_eq!(value("plain", "a"), Err(SecretState::Invalid));
        assert!(value(&"x".repeat(SECRET_BYTES_MAX), "").is_ok());
        assert_eq!(value(&"x".repeat(SECRET_BYTES_MAX + 1), ""), Err(SecretState::Invalid));
    }
}
