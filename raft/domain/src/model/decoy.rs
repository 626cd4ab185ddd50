//! Decoys: tools and keys that no legitimate caller uses, so that any use is a sign of intrusion.

use std::collections::BTreeMap;

use crate::hash::Sha3;
use crate::ids::{PrincipalId, RecordId, TenantId};

/// A decoy is either a tool or a key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Decoy {
    pub tenant: TenantId,
    pub id: RecordId,
    /// The exposed name, `upstream__name`. It is listed with the upstream's tools, and calls to it are never forwarded.
    pub tool: String,
    /// Of a tool: the description that clients see. Of a key: where it was placed.
    pub description: String,
    /// The tool's string arguments, with their descriptions.
    pub arguments: BTreeMap<String, String>,
    /// See [`Decoy::digest_of`]. No API key exists for it, so it authenticates nobody.
    pub key_digest: String,
}

impl Decoy {
    /// The beginning of the actor in the events of a decoy key, which has no owner. The decoy's id follows.
    pub const ACTOR_PREFIX: &str = "decoy:";

    /// Returns a decoy that is neither a tool nor a key yet.
    pub fn new(tenant: TenantId, id: RecordId) -> Self {
        let (tool, description, arguments, key_digest) = Default::default();
        Self { tenant, id, tool, description, arguments, key_digest }
    }

    /// Returns the SHA3-256 of a key's whole text, in hexadecimal.
    pub fn digest_of(key: &str) -> String {
        Sha3::digest(key).to_string()
    }

    /// `None` only for an id that `apply` refuses.
    pub fn actor(&self) -> Option<PrincipalId> {
        PrincipalId::new(format!("{}{}", Self::ACTOR_PREFIX, self.id)).ok()
    }
}
