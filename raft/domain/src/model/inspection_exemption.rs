//! Exemptions from inspection rules. They are records of their own, so that replacing a rule keeps them.

use std::fmt;

use crate::hash::sha256;
use crate::ids::{RecordId, TenantId};
use crate::inspection::Finding;
use crate::lookup::Lifetime;
use crate::model::{Glob, KindGroup, KindInfo, Place, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;
use crate::time::TimestampMs;
use crate::{limits, secret};

/// The length of a salt, and of a hash.
const HEX_CHARS: usize = 64;

/// Makes one rule ignore one value, or every value of one finding.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InspectionExemption {
    pub tenant: TenantId,
    pub id: RecordId,
    pub rule: RecordId,
    /// A finding's exemption names one tool.
    pub tools: Glob,
    /// `None`, for a value only: every place.
    pub place: Option<Place>,
    /// Empty, for a value only: every kind.
    pub kind: String,
    /// For a finding only.
    pub pointer: String,
    /// `None` for a finding.
    pub value: Option<ValueDigest>,
    pub reason: String,
    pub expires_at: Option<TimestampMs>,
}

impl InspectionExemption {
    pub fn is_in_force(&self, now: TimestampMs) -> bool {
        self.expires_at.is_none_or(|end| now < end)
    }

    /// Says why findings of this kind cannot be exempted; `None` if they can.
    pub fn obstacle(kind: &str) -> Option<&'static str> {
        if kind == Finding::NOT_CHECKED {
            Some("cannot be exempted: set the rule's not_checked to allow")
        } else if kind.starts_with("schema.") {
            Some(
                "cannot be exempted, because a schema check ends at its first violation: narrow the rule's tools",
            )
        } else {
            None
        }
    }
}

/// Identifies an exempt value. Whoever has it can test guesses, so it is a secret.
///
/// Shape: `SALT:HASH` in hexadecimal. A tenant has one salt, so a match is hashed once for all exemptions.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ValueDigest(String);

impl ValueDigest {
    /// Derives the salt from the cluster's secret. `None` before the cluster is formed.
    pub fn new(state: &State, tenant: &TenantId, value: &str) -> Option<Self> {
        let salt = secret::mac(&state.cluster.as_ref()?.key_hash_key, &format!("exemption:{tenant}"));
        Some(Self::with_salt(&salt.to_hex(), value))
    }

    /// Surrounding whitespace is ignored, as are the spaces and hyphens that group the digits of a number.
    pub fn with_salt(salt: &str, value: &str) -> Self {
        let value = value.trim();
        let is_number = value.starts_with(|c: char| c.is_ascii_digit())
            && value.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b' ' | b'-'));
        let canonical = if is_number { value.replace([' ', '-'], "") } else { value.replace("\r\n", "\n") };
        Self(format!("{salt}:{}", sha256(&[salt.as_bytes(), canonical.as_bytes()]).to_hex()))
    }

    pub fn parse(text: &str) -> Option<Self> {
        let is_hex =
            |part: &str| part.len() == HEX_CHARS && part.bytes().all(|byte| byte.is_ascii_hexdigit());
        let (salt, hash) = text.split_once(':')?;
        (is_hex(salt) && is_hex(hash)).then(|| Self(text.to_owned()))
    }

    pub fn salt(&self) -> &str {
        self.0.split(':').next().unwrap_or_default()
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for ValueDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[redacted]")
    }
}

impl Record for InspectionExemption {
    const INFO: KindInfo = KindInfo::new("inspection_exemption", "inspection exemption")
        .summary("Makes an inspection rule ignore one value, or one finding.")
        .listed(KindGroup::Access, 85)
        .columns("rule tools kind reason expires_at")
        .main("id rule value tools place kind pointer reason expires_at")
        .impact(ReplayImpact::None)
        .not_replayed(
            "The audit trail does not hold the content of calls, so this change cannot be replayed.",
        );
    const BOUND: CountBound =
        (|_| limits::INSPECTION_EXEMPTIONS_PER_TENANT_MAX, "inspection exemptions in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.rule.as_str(), self.tools.as_str()]),
            texts([&self.kind, &self.pointer, &self.reason]),
            texts(self.place.map(Place::name)),
            texts(self.value.as_ref().map(ValueDigest::as_str)),
        ])
    }

    fn lifetime(&self) -> Option<Lifetime> {
        self.expires_at.map(Lifetime::Until)
    }
}
