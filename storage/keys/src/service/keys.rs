//! A key provider on top of a key service.
//!
//! The context is associated data, and its hash is also encrypted with the key, because old servers and some tokens
//! silently ignore associated data.

use std::sync::Arc;
use std::time::Duration;

use aws_lc_rs::digest::{SHA256, digest};
use futures_util::future::BoxFuture;
use only1mcp_storage::Key32;
use zeroize::Zeroizing;

use super::{KeyService, Reply, names};
use crate::config::{GenerationKeys, KeysConfig};
use crate::context::KeyContext;
use crate::pkcs11::Token;
use crate::provider::{CreateKeyError, DedicatedKey, KeyError, KeyProvider, NewKey, ProviderKind, Wrapped};
use crate::vault::Transit;
use crate::wrap;

/// Key-encryption keys in Vault or on a PKCS#11 token.
#[derive(Clone, Debug)]
pub struct ServiceKeys {
    service: Arc<dyn KeyService>,
    key: String,
    generation_keys: GenerationKeys,
}

impl ServiceKeys {
    /// Returns the configured service, if it is one of the two. No request is sent yet.
    pub fn of(keys: &KeysConfig) -> Option<Self> {
        let (service, key, generation_keys): (Arc<dyn KeyService>, _, _) = match (&keys.vault, &keys.pkcs11) {
            (Some(vault), _) => (Arc::new(Transit::new(vault)), &vault.key, vault.generation_keys),
            (None, Some(token)) => (Arc::new(Token::new(token)), &token.key, token.generation_keys),
            (None, None) => return None,
        };
        Some(Self { service, key: key.clone(), generation_keys })
    }

    /// Returns the same provider with another wrapping key.
    pub fn under(&self, key: &str) -> Result<Self, KeyError> {
        if !names::is_key_name(key) {
            return Err(self.refused(format!("{key:?}: {}", names::KEY_NAME_RULE)));
        }
        Ok(Self { key: key.to_owned(), ..self.clone() })
    }

    /// The name of the wrapping key.
    pub fn key(&self) -> &str {
        &self.key
    }

    /// Creates the wrapping key. Returns false if it exists.
    pub async fn create_key(&self) -> Result<bool, KeyError> {
        if self.service.list().await?.contains(&self.key) {
            return Ok(false);
        }
        self.service.create(self.key.clone()).await.map(|()| true)
    }

    /// A list that lacks the wrapping key is of the wrong place or filtered, and proves nothing about other keys.
    async fn complete_list(&self) -> Result<Vec<String>, KeyError> {
        let keys = self.service.list().await?;
        if keys.contains(&self.key) {
            Ok(keys)
        } else {
            Err(self.refused(format!("it lists no key {}", self.key)))
        }
    }

    fn ensure_name(&self, key: &str) -> Result<(), KeyError> {
        if names::is_word(key) { Ok(()) } else { Err(self.refused(format!("it holds no key {key:?}"))) }
    }

    fn refused(&self, detail: String) -> KeyError {
        KeyError::Refused { provider: self.service.name(), detail }
    }

    fn no_randomness(&self) -> KeyError {
        KeyError::Unavailable {
            provider: self.service.name(),
            detail: "the system's random source failed".into(),
        }
    }
}

impl KeyProvider for ServiceKeys {
    fn kind(&self) -> ProviderKind {
        self.service.kind()
    }

    fn generate<'a>(&'a self, context: &'a KeyContext) -> Reply<'a, NewKey> {
        Box::pin(async move {
            let plain = wrap::random_key().map_err(|_| self.no_randomness())?;
            let wrapped = self.wrap(&plain, context).await?;
            Ok(NewKey { plain, wrapped })
        })
    }

    fn unwrap<'a>(&'a self, wrapped: &'a Wrapped, context: &'a KeyContext) -> Reply<'a, Key32> {
        Box::pin(async move {
            self.ensure_name(names::split(&wrapped.key).0)?;
            let bound = self.service.decrypt(wrapped.clone(), context.bytes()).await?;
            let key = bound.strip_suffix(digest(&SHA256, &context.bytes()).as_ref());
            key.and_then(|key| wrap::key_from_bytes(key).ok()).ok_or_else(|| KeyError::Wrong {
                provider: self.service.name(),
                detail: "it was made for another node or purpose".into(),
            })
        })
    }

    fn wrap<'a>(&'a self, plain: &'a Key32, context: &'a KeyContext) -> Reply<'a, Wrapped> {
        Box::pin(async move {
            let context = context.bytes();
            let bound =
                Zeroizing::new([plain.bytes().as_slice(), digest(&SHA256, &context).as_ref()].concat());
            self.service.encrypt(self.key.clone(), bound, context).await
        })
    }

    fn make_dedicated_key<'a>(
        &'a self,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Option<String>, CreateKeyError>> {
        Box::pin(async move {
            if self.generation_keys == GenerationKeys::Shared {
                return Ok(None);
            }
            let mut random = [0; 4];
            aws_lc_rs::rand::fill(&mut random).map_err(|_| self.no_randomness())?;
            let key = names::dedicated(&self.key, context, u32::from_be_bytes(random));
            match self.service.create(key.clone()).await {
                Ok(()) => Ok(Some(key)),
                Err(KeyError::Refused { detail, .. }) => {
                    let advice = "allow the node to create keys, or set `generation_keys: shared`";
                    Err(self.refused(format!("{detail}; {advice}")).into())
                }
                Err(error) => Err(CreateKeyError { error, may_exist: true }),
            }
        })
    }

    fn wrap_under<'a>(
        &'a self,
        key: &'a str,
        plain: &'a Key32,
        context: &'a KeyContext,
    ) -> Reply<'a, Wrapped> {
        Box::pin(async move {
            self.ensure_name(key)?;
            let wrapped = Self { key: key.to_owned(), ..self.clone() }.wrap(plain, context).await?;
            // The ring must name it as the list does, or it would count as an orphan.
            Ok(Wrapped { key: key.to_owned(), ..wrapped })
        })
    }

    fn settles_in(&self) -> Duration {
        Duration::ZERO
    }

    fn is_gone<'a>(&'a self, key: &'a str) -> Reply<'a, bool> {
        Box::pin(async move { Ok(!self.complete_list().await?.iter().any(|listed| listed == key)) })
    }

    fn destroy<'a>(&'a self, key: &'a str) -> Reply<'a, u64> {
        Box::pin(async move {
            if names::dedicated_to(key).is_none() {
                return Err(self.refused(format!("{key} is not a key for a single generation")));
            }
            match self.service.delete(key.to_owned()).await {
                Err(error) if self.is_gone(key).await != Ok(true) => Err(error),
                _ => Ok(0),
            }
        })
    }

    /// Creation times are unknown, so a key whose creation was not confirmed is replaced and then swept.
    fn list_dedicated_keys(&self, ring: [u8; 16]) -> Reply<'_, Vec<DedicatedKey>> {
        Box::pin(async move {
            let own = |key: String| {
                let (_, id) = names::dedicated_to(&key).filter(|(owner, _)| *owner == ring)?;
                Some(DedicatedKey { key, id, made_ms: 0 })
            };
            Ok(self.complete_list().await?.into_iter().filter_map(own).collect())
        })
    }

    fn renew(&self) -> Reply<'_, ()> {
        self.service.rotate(self.key.clone())
    }

    fn reload(&self) -> Result<(), KeyError> {
        Ok(())
    }
}
