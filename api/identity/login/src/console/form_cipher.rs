//! Encrypts what the console's forms carry from one request to the next.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{ConsoleLogins, SessionError};
use crate::cipher::{Cipher, Purpose};

/// Its values decrypt on every node, and only for the same owner.
pub struct FormCipher(Box<Cipher>);

impl FormCipher {
    pub fn encrypt<T: Serialize>(&self, value: &T) -> Option<String> {
        self.0.seal(Purpose::ConsoleForm, value)
    }

    pub fn decrypt<T: DeserializeOwned>(&self, text: &str) -> Option<T> {
        self.0.open_any_size(Purpose::ConsoleForm, text)
    }
}

impl ConsoleLogins {
    /// Errors: `Unavailable` before the cluster is formed.
    pub fn form_cipher(&self, owner: &str) -> Result<FormCipher, SessionError> {
        let state = self.issuer.port.state().0;
        let cipher = state.cluster.as_ref().and_then(|cluster| Cipher::new(&cluster.session_key, owner));
        cipher.map(|cipher| FormCipher(Box::new(cipher))).ok_or(SessionError::Unavailable)
    }
}
