//! Exposures: which labeled content the agent behind a key or login has received, and through which calls.

use crate::ids::{ApiKeyId, CallId, PrincipalId, RecordId, TenantId};
use crate::model::{FlowLabel, FlowLabels};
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
        let found =
            if exposures.is_empty() { None } else { exposures.get(&(tenant.clone(), RecordId::from(key))) };
        found.into_iter().flat_map(|record| &record.value.calls).filter(move |call| call.expires_at > now)
    }

    /// Returns the labels to which the key is exposed as of log time.
    pub fn exposure_of(&self, tenant: &TenantId, key: &ApiKeyId) -> FlowLabels {
        self.exposing_calls(tenant, key).map(|call| call.label).collect()
    }
}
