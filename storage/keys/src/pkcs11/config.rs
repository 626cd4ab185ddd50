//! The section `keys.pkcs11`.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::config::GenerationKeys;
use crate::service::names::{KEY_NAME_RULE, is_key_name};

/// A key on a PKCS#11 token.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Pkcs11Config {
    /// The vendor's shared library.
    pub library: PathBuf,
    /// The token's label. Set this, `slot` or both.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// The id of the token's slot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slot: Option<u64>,
    /// A file with the user's PIN.
    pub pin_file: PathBuf,
    /// The label of an existing AES key.
    pub key: String,
    /// Who chooses the IV of AES-GCM: `node`; `token` if it overwrites a zero IV; `appended` if it appends its own to the
    /// ciphertext.
    #[serde(default)]
    pub iv: IvSource,
    /// `own`: the node creates and deletes a key for each generation of personal keys. `shared`: `key` wraps them.
    #[serde(default)]
    pub generation_keys: GenerationKeys,
}

/// Who chooses the IV of an encryption.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum IvSource {
    #[default]
    Node,
    Token,
    Appended,
}

impl Pkcs11Config {
    pub(crate) fn check(&self) -> Result<(), (&'static str, &'static str)> {
        if self.token.is_none() && self.slot.is_none() {
            return Err(("keys.pkcs11", "give the token's label as token, or its slot"));
        }
        if is_key_name(&self.key) { Ok(()) } else { Err(("keys.pkcs11.key", KEY_NAME_RULE)) }
    }
}
