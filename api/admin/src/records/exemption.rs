//! Keeps exempt values out of the log, and their digests from callers who may not change inspection rules.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{InspectionExemption, Permission, ValueDigest};
use only1mcp_proto::codec::HIDDEN_SECRET;
use only1mcp_proto::model as m;

use super::defaults::RecordContext;
use super::to_wire::{RecordPresenter, Secrets};
use crate::authority::RequiredAuthority;
use crate::error::AdminError;

/// Comparing a value with a stored one tests a guess, even in a dry run.
const TO_COMPARE: RequiredAuthority = RequiredAuthority::InTenant(Permission::RoleAssign);
/// Shorter values occur in ordinary sentences.
const QUOTED_BYTES_MIN: usize = 6;

impl RecordContext<'_> {
    /// Gives `exemption` the digest of `value`. An absent or hidden value is the stored one.
    pub(super) fn exemption(
        &self,
        exemption: InspectionExemption,
        value: &str,
    ) -> Result<InspectionExemption, AdminError> {
        let (state, tenant) = (&self.view.state, &exemption.tenant);
        if ["", HIDDEN_SECRET].contains(&value) {
            let stored = state.plain.inspection_exemptions.get(&(tenant.clone(), exemption.id.clone()));
            let kept = stored.and_then(|stored| stored.value.value.clone());
            if kept.is_none() && !value.is_empty() {
                return Err(AdminError::invalid("value", "is hidden, and none is stored: give the value"));
            }
            return Ok(InspectionExemption { value: kept, ..exemption });
        }
        // A tenant that the same request creates has no values to guess.
        if state.tenants.contains_key(tenant) {
            self.core.authorize_need(self.call, self.view, tenant, &TO_COMPARE)?;
        }
        let (value, max) = (value.trim(), limits::EXEMPT_VALUE_BYTES_MAX);
        if !(1..=max).contains(&value.len()) {
            return Err(AdminError::invalid("value", format!("must have 1 to {max} bytes")));
        }
        for (field, text) in [("id", exemption.id.as_str()), ("reason", exemption.reason.as_str())] {
            if value.len() >= QUOTED_BYTES_MIN && text.contains(value) {
                return Err(AdminError::invalid(
                    field,
                    "contains the value, and goes into the audit trail: reword it",
                ));
            }
        }
        let digest = ValueDigest::new(state, tenant, value).ok_or(AdminError::Stopped)?;
        Ok(InspectionExemption { value: Some(digest), ..exemption })
    }
}

impl RecordPresenter<'_> {
    /// Returns the digest only to callers who may compare values, for trials on their own machines.
    pub(super) fn exemption(&self, exemption: &InspectionExemption) -> m::PlainRecord {
        let mut shown = m::InspectionExemption::from(exemption);
        if let Some(digest) = shown.value_digest.take() {
            (shown.value, shown.value_digest) = match self.secrets {
                Secrets::Fingerprints if self.may_compare(&exemption.tenant) => {
                    (self.fingerprint(&digest), None)
                }
                _ => (HIDDEN_SECRET.to_owned(), self.may_compare(&exemption.tenant).then_some(digest)),
            };
        }
        m::PlainRecord { kind: Some(m::plain_record::Kind::InspectionExemption(shown)) }
    }

    fn may_compare(&self, tenant: &TenantId) -> bool {
        self.core.may(self.call, self.view, tenant, &TO_COMPARE)
    }
}
