//! Keys of tenants whose data stays in one region. Each is wrapped by the key-encryption key that its tenant names,
//! which nodes in other regions cannot use.
//!
//! The wrapped keys are stored in the replicated state, bound to the tenant and to an id of their own.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use only1mcp_domain::ids::{SubjectKeyId, TenantId};
use only1mcp_domain::model::TenantKey;
use only1mcp_storage::Key32;
use parking_lot::Mutex;

use crate::aws_kms::AwsKms;
use crate::config::KeysConfig;
use crate::context::KeyContext;
use crate::key_file::KeyFile;
use crate::provider::{KeyError, KeyProvider, Purpose, Wrapped};
use crate::service::{ServiceKeys, names};
use crate::source::kms;
use crate::subject::new_subject_key;

/// The provider of the key-encryption keys of this node's region.
#[derive(Clone, Debug)]
pub struct TenantKeys {
    current: Provider,
    /// Unwraps the keys that have not been rewrapped since a change of providers.
    previous: Option<Provider>,
    /// For each key, the wrapped form that the current provider last opened.
    confirmed: Arc<Mutex<BTreeMap<SubjectKeyId, Vec<u8>>>>,
}

#[derive(Clone, Debug)]
enum Provider {
    File(PathBuf),
    Service(ServiceKeys),
    Kms(Arc<AwsKms>),
    /// None is configured, so the node cannot store regional data of tenants.
    Nobody,
}

fn context(tenant: &TenantId, id: SubjectKeyId) -> KeyContext {
    KeyContext {
        cluster: String::new(),
        node: tenant.as_str().to_owned(),
        ring: id.0,
        id: 0,
        purpose: Purpose::Tenant,
    }
}

impl Provider {
    async fn of(keys: &KeysConfig) -> Result<Self, KeyError> {
        Ok(match (&keys.tenants, &keys.aws_kms) {
            (Some(file), _) => Self::File(file.clone()),
            (None, Some(config)) => Self::Kms(Arc::new(kms(config).await?)),
            (None, None) => ServiceKeys::of(keys).map_or(Self::Nobody, Self::Service),
        })
    }

    /// Returns the provider that wraps under `key_id`. A key file is read each time, because the key may have been
    /// added since.
    fn under(&self, key_id: &str) -> Result<Box<dyn KeyProvider>, KeyError> {
        match self {
            Self::File(path) => Ok(Box::new(KeyFile::under(path, key_id)?)),
            Self::Kms(kms) => Ok(Box::new(kms.under(key_id)?)),
            Self::Service(service) => Ok(Box::new(service.under(names::split(key_id).0)?)),
            Self::Nobody => Err(KeyError::Refused {
                provider: "the configuration",
                detail: "it names no provider for keys of tenants: set keys.tenants or a key service".into(),
            }),
        }
    }

    async fn open(&self, tenant: &TenantId, key: &TenantKey) -> Result<Key32, KeyError> {
        let provider = self.under(&key.by)?;
        let wrapped = Wrapped { provider: provider.kind(), key: key.by.clone(), bytes: key.bytes.clone() };
        provider.unwrap(&wrapped, &context(tenant, key.id)).await
    }
}

impl TenantKeys {
    /// Chooses the configured providers. No request is sent yet.
    pub async fn of(keys: &KeysConfig) -> Result<Self, KeyError> {
        let previous = match keys.read_previous()? {
            Some(previous) => Some(Box::pin(Provider::of(&previous)).await?),
            None => None,
        };
        Ok(Self { current: Box::pin(Provider::of(keys)).await?, previous, confirmed: Arc::default() })
    }

    /// Creates a key for a tenant, wrapped by `key_id`.
    pub async fn make(&self, tenant: &TenantId, key_id: &str) -> Result<(Key32, TenantKey), KeyError> {
        let (id, key) = new_subject_key()?;
        let wrapped = self.wrap(tenant, (id, &key), key_id).await?;
        Ok((key, wrapped))
    }

    /// Wraps a tenant's key by `key_id`.
    pub async fn wrap(
        &self,
        tenant: &TenantId,
        (id, key): (SubjectKeyId, &Key32),
        key_id: &str,
    ) -> Result<TenantKey, KeyError> {
        let wrapped = self.current.under(key_id)?.wrap(key, &context(tenant, id)).await?;
        let made = TenantKey { id, by: wrapped.key, bytes: wrapped.bytes };
        // INVARIANT: P6 (nothing is encrypted under a key that cannot be unwrapped)
        if self.current.open(tenant, &made).await? == *key {
            return Ok(made);
        }
        Err(KeyError::Wrong {
            provider: "the provider",
            detail: "it returned another key than it wrapped".into(),
        })
    }

    /// Rewraps a tenant's key if its key-encryption key has a newer version. It never moves the key to another
    /// provider, which other nodes may not have yet.
    pub async fn renewed(&self, tenant: &TenantId, key: &TenantKey) -> Result<TenantKey, KeyError> {
        if !matches!(self.current, Provider::Service(_)) {
            return Ok(key.clone());
        }
        let plain = self.current.open(tenant, key).await?;
        let newest = self.wrap(tenant, (key.id, &plain), &key.by).await?;
        Ok(if newest.by == key.by { key.clone() } else { newest })
    }

    /// Whether the configuration names any provider for tenants' keys.
    pub fn is_configured(&self) -> bool {
        self.previous.iter().chain([&self.current]).any(|provider| !matches!(provider, Provider::Nobody))
    }

    /// Fails for a key that [`Self::renewed`] would leave at the previous provider.
    pub async fn check_renewable(&self, tenant: &TenantId, key: &TenantKey) -> Result<(), KeyError> {
        if !self.needs_previous(tenant, key).await {
            return Ok(());
        }
        let detail = "only keys.previous opens the tenant's key, and the same name does not move it: \
                      use --encryption-key with a key of another name";
        Err(KeyError::Refused { provider: "this node", detail: detail.into() })
    }

    /// Whether only `keys.previous` unwraps a tenant's key.
    pub async fn needs_previous(&self, tenant: &TenantId, key: &TenantKey) -> bool {
        let Some(previous) = &self.previous else { return false };
        self.current.open(tenant, key).await.is_err() && previous.open(tenant, key).await.is_ok()
    }

    /// Whether `keys.previous` is set, and [`Self::open`] has not yet succeeded without it. Sends no request.
    pub fn may_need_previous(&self, key: &TenantKey) -> bool {
        let confirmed = self.confirmed.lock();
        self.previous.is_some() && confirmed.get(&key.id) != Some(&key.bytes)
    }

    /// Unwraps a tenant's key.
    /// Errors: `Wrong` also for the key of another tenant.
    pub async fn open(&self, tenant: &TenantId, key: &TenantKey) -> Result<Key32, KeyError> {
        let opened = self.current.open(tenant, key).await;
        if opened.is_ok() {
            self.confirmed.lock().insert(key.id, key.bytes.clone());
        }
        let (Err(error), Some(previous)) = (&opened, &self.previous) else { return opened };
        let opened = previous.open(tenant, key).await.map_err(|other| KeyError::Refused {
            provider: "each provider",
            detail: format!("{error}; keys.previous: {other}"),
        })?;
        tracing::warn!(
            code = "PREVIOUS_KEYS_IN_USE", %tenant,
            "only keys.previous opens the tenant's key: rewrap it with `ctl tenant update --encryption-key` and a key of another name"
        );
        Ok(opened)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn tenants_key_opens_only_for_its_tenant() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("tenants.keys");
        let first = KeyFile::create(&file).unwrap().current();
        let second = KeyFile::add_key(&file).unwrap().current();
        let config = KeysConfig { tenants: Some(file.clone()), ..KeysConfig::default() };
        let keys = TenantKeys::of(&config).await.unwrap();
        let (acme, other) = (TenantId::new("acme").unwrap(), TenantId::new("other").unwrap());
        // It does not matter which key of the file is the current one.
        let (plain, wrapped) = keys.make(&acme, &first).await.unwrap();
        assert_eq!(wrapped.by, first);
        assert_eq!(keys.open(&acme, &wrapped).await.unwrap(), plain);
        assert!(matches!(keys.open(&other, &wrapped).await, Err(KeyError::Wrong { .. })));
        let moved = TenantKey { id: SubjectKeyId([1; 16]), ..wrapped.clone() };
        assert!(matches!(keys.open(&acme, &moved).await, Err(KeyError::Wrong { .. })));
        let again = keys.wrap(&acme, (wrapped.id, &plain), &second).await.unwrap();
        assert_eq!((again.id, again.by.as_str()), (wrapped.id, second.as_str()));
        KeyFile::remove_key(&file, &first).unwrap();
        assert_eq!(keys.open(&acme, &again).await.unwrap(), plain);
        assert!(matches!(keys.open(&acme, &wrapped).await, Err(KeyError::Refused { .. })));
        assert!(
            keys.is_configured() && !TenantKeys::of(&KeysConfig::default()).await.unwrap().is_configured()
        );
        assert!(keys.make(&acme, "no-such-key").await.is_err());
        assert!(TenantKeys::of(&KeysConfig::default()).await.unwrap().make(&acme, &second).await.is_err());
    }
}
