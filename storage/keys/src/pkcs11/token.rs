//! Keys on a token. Each version is an object with its own label.
//!
//! Labels are not unique: nodes that rotate at the same time create the same one. So decryption tries every match.

use std::sync::Arc;

use cryptoki::mechanism::Mechanism;
use cryptoki::object::{Attribute, AttributeType, KeyType, ObjectClass, ObjectHandle};
use cryptoki::session::Session;
use zeroize::Zeroizing;

use super::config::Pkcs11Config;
use super::error::{NAME, refused};
use super::{gcm, module};
use crate::provider::{KeyError, ProviderKind, Wrapped};
use crate::service::{KeyService, Reply, names};

#[derive(Debug)]
pub(crate) struct Token(Arc<Pkcs11Config>);

impl Token {
    pub fn new(config: &Pkcs11Config) -> Self {
        Self(Arc::new(config.clone()))
    }

    fn run<T: Send + 'static>(
        &self,
        operation: impl Fn(&Session) -> Result<T, KeyError> + Send + 'static,
    ) -> Reply<'_, T> {
        Box::pin(module::run(self.0.clone(), operation))
    }
}

fn template(label: Option<&str>) -> Vec<Attribute> {
    let kind =
        [Attribute::Class(ObjectClass::SECRET_KEY), Attribute::KeyType(KeyType::AES), Attribute::Token(true)];
    kind.into_iter().chain(label.map(|label| Attribute::Label(label.into()))).collect()
}

fn missing(label: &str) -> KeyError {
    refused(format!("it holds no AES key {label}"))
}

fn labels(session: &Session) -> Result<Vec<(String, ObjectHandle)>, KeyError> {
    let mut found = Vec::new();
    for object in session.find_objects(&template(None))? {
        if let Some(Attribute::Label(label)) =
            session.get_attributes(object, &[AttributeType::Label])?.first()
        {
            found.push((String::from_utf8_lossy(label).into_owned(), object));
        }
    }
    Ok(found)
}

fn newest_version(session: &Session, key: &str) -> Result<(String, ObjectHandle), KeyError> {
    let versions = labels(session)?.into_iter().filter(|(label, _)| names::split(label).0 == key);
    versions.max_by_key(|(label, _)| names::split(label).1).ok_or_else(|| {
        refused(format!(
            "it holds no AES key {key}: correct the label, or create it with `only1mcp keys init --config`"
        ))
    })
}

fn create(session: &Session, label: &str) -> Result<(), KeyError> {
    let mut attributes = template(Some(label));
    if session.find_objects(&attributes)?.is_empty() {
        attributes.extend([
            Attribute::ValueLen(32.into()),
            Attribute::Private(true),
            Attribute::Sensitive(true),
            Attribute::Extractable(false),
            Attribute::Encrypt(true),
            Attribute::Decrypt(true),
            Attribute::Wrap(false),
            Attribute::Unwrap(false),
        ]);
        session.generate_key(&Mechanism::AesKeyGen, &attributes)?;
    }
    Ok(())
}

impl KeyService for Token {
    fn kind(&self) -> ProviderKind {
        ProviderKind::Pkcs11
    }

    fn name(&self) -> &'static str {
        NAME
    }

    fn encrypt(&self, key: String, plain: Zeroizing<Vec<u8>>, associated: Vec<u8>) -> Reply<'_, Wrapped> {
        let iv = self.0.iv;
        self.run(move |session| {
            let (key, object) = newest_version(session, &key)?;
            let bytes = gcm::encrypt(session, object, iv, &plain, &associated)?;
            Ok(Wrapped { provider: ProviderKind::Pkcs11, key, bytes })
        })
    }

    fn decrypt(&self, wrapped: Wrapped, associated: Vec<u8>) -> Reply<'_, Zeroizing<Vec<u8>>> {
        self.run(move |session| {
            let mut failure = missing(&wrapped.key);
            for object in session.find_objects(&template(Some(&wrapped.key)))? {
                match gcm::decrypt(session, object, &wrapped.bytes, &associated) {
                    Err(error @ KeyError::Wrong { .. }) => failure = error,
                    result => return result,
                }
            }
            Err(failure)
        })
    }

    fn create(&self, key: String) -> Reply<'_, ()> {
        self.run(move |session| create(session, &key))
    }

    fn rotate(&self, key: String) -> Reply<'_, ()> {
        self.run(move |session| {
            let (newest, _) = newest_version(session, &key)?;
            create(session, &names::versioned(&key, names::split(&newest).1.saturating_add(1)))
        })
    }

    fn delete(&self, key: String) -> Reply<'_, ()> {
        self.run(move |session| {
            let objects = session.find_objects(&template(Some(&key)))?;
            if objects.is_empty() {
                return Err(missing(&key));
            }
            Ok(objects.into_iter().try_for_each(|object| session.destroy_object(object))?)
        })
    }

    fn list(&self) -> Reply<'_, Vec<String>> {
        self.run(|session| {
            Ok(labels(session)?.iter().map(|(label, _)| names::split(label).0.to_owned()).collect())
        })
    }
}
