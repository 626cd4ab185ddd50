//! Decoys: tools and keys that no legitimate caller uses, so that any use is a sign of intrusion.

use std::collections::BTreeMap;

use crate::hash::Sha3;
use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};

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

impl Record for Decoy {
    const INFO: KindInfo = KindInfo::new("decoy", "decoy")
        .summary("A tool or key that no legitimate caller uses. An alert reports each use.")
        .listed(KindGroup::Alerts, 50)
        .columns("tool description")
        .main("id tool description arguments")
        .impact(ReplayImpact::None)
        .not_replayed(
            "Nobody can have called a tool that does not exist yet, so there is nothing to replay.",
        );
    const BOUND: CountBound = (|_| limits::DECOYS_PER_TENANT_MAX, "decoys in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.tool, &self.description, &self.key_digest]),
            texts(self.arguments.iter().flat_map(|(argument, meaning)| [argument, meaning])),
        ])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        lookup.decoys.update(old, new);
    }
}
