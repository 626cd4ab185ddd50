//! The context of a data key. The wrapped key is bound to it, so that one key cannot be passed off as another.

use std::collections::BTreeMap;

use only1mcp_domain::hex;

use crate::provider::Purpose;

/// The owner, id and purpose of a key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeyContext {
    /// The cluster's name from the configuration; may be empty.
    pub cluster: String,
    /// The node's name, as in its certificate. For a tenant's key, the tenant's id.
    pub node: String,
    /// The id of the key ring, one for each data directory. For a tenant's key, the key's own id.
    pub ring: [u8; 16],
    /// The key's number within the ring.
    pub id: u32,
    pub purpose: Purpose,
}

impl KeyContext {
    /// Returns the context as name-value pairs, as a KMS takes them and writes them to its log.
    pub fn pairs(&self) -> BTreeMap<&'static str, String> {
        let ring = hex::encode(&self.ring);
        let owner = match self.purpose {
            Purpose::Data | Purpose::Names | Purpose::Generation => "only1mcp:node",
            Purpose::Tenant => "only1mcp:tenant",
        };
        let mut pairs = BTreeMap::from([
            (owner, self.node.clone()),
            ("only1mcp:ring", ring),
            ("only1mcp:key", self.id.to_string()),
            ("only1mcp:purpose", self.purpose.name().to_owned()),
        ]);
        if !self.cluster.is_empty() {
            pairs.insert("only1mcp:cluster", self.cluster.clone());
        }
        pairs
    }

    /// Encodes the context as associated data. Different contexts give different bytes.
    pub fn bytes(&self) -> Vec<u8> {
        let mut out = Vec::new();
        for (name, value) in self.pairs() {
            for text in [name, &value] {
                out.extend(u64::try_from(text.len()).unwrap_or(u64::MAX).to_be_bytes());
                out.extend_from_slice(text.as_bytes());
            }
        }
        out
    }
}
