//! Exposures: which labeled content the agent behind a key or login has received, and through which calls.

use crate::ids::{ApiKeyId, CallId, PrincipalId, RecordId, TenantId};
use crate::lookup::Lookup;
use crate::model::{FlowLabel, FlowLabels, KindGroup, KindInfo, ReplayImpact, calls_bytes};
use crate::records::{CountBound, Keyed as _, Record, sum, texts};
use crate::state::State;
use crate::time::TimestampMs;

/// The unexpired calls by which a key was exposed. `apply` writes it from admissions, and deletes it with its last call.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Exposure {
    /// The key's tenant.
    pub tenant: TenantId,
    /// The id of the key.
    pub id: RecordId,
    pub principal: PrincipalId,
    /// Oldest first. At most `limits::EXPOSING_CALLS_MAX` for each label.
    pub calls: Vec<ExposingCall>,
}

/// The calls of one item that exposed a key to one label.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExposingCall {
    pub label: FlowLabel,
    /// Truncated to `limits::EXPOSING_ITEM_BYTES_MAX`.
    pub item: String,
    /// The latest of them, and the log time of its admission.
    pub call: CallId,
    pub called_at: TimestampMs,
    pub count: u64,
    pub expires_at: TimestampMs,
}

impl State {
    /// Returns the calls that expose the key as of log time, oldest first.
    pub fn exposing_calls<'s>(
        &'s self,
        tenant: &TenantId,
        key: &ApiKeyId,
    ) -> impl Iterator<Item = &'s ExposingCall> + use<'s> {
        let (exposures, now) = (&self.plain.exposures, self.log_time);
        let found = if exposures.is_empty() {
            None
        } else {
            exposures.get(&(tenant.clone(), RecordId::from(self.root_key(key))))
        };
        found.into_iter().flat_map(|record| &record.value.calls).filter(move |call| call.expires_at > now)
    }

    /// Returns the labels to which the key is exposed as of log time.
    pub fn exposure_of(&self, tenant: &TenantId, key: &ApiKeyId) -> FlowLabels {
        self.exposing_calls(tenant, key).map(|call| call.label).collect()
    }
}

impl Record for Exposure {
    const INFO: KindInfo = KindInfo::new("exposure", "exposure")
        .summary("The keys and logins that have read untrusted or private content, so that rules can stop them from leaking data.")
        .listed(KindGroup::Access, 70)
        .columns("id calls")
        .read_only("Calls of labeled tools create it, and it expires by itself. Delete it to clear the key.")
        .on_delete(
            "Flow rules treat the key as if it had read nothing. Its agent should have started a new \
             conversation.",
        )
        .impact(ReplayImpact::None)
        .not_replayed("Clearing a key affects only its future calls, so there is nothing to replay.");
    /// A key has one at most. Refusing another would lose what a flow rule must know.
    const BOUND: CountBound = (|_| usize::MAX, "exposures in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.principal.as_str()]),
            calls_bytes(&self.calls),
        ])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let by_end = |one: &Self| Some((one.calls.iter().map(|call| call.expires_at).min()?, one.key()));
        if let Some(place) = old.and_then(by_end) {
            lookup.exposures_by_end.remove(&place);
        }
        if let Some(place) = new.and_then(by_end) {
            lookup.exposures_by_end.insert(place);
        }
    }
}
