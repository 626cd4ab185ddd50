//! Joins the references in records with the secrets that were read. It does no I/O.

use std::collections::BTreeMap;

use only1mcp_cluster::{SecretState, SecretStatus};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::secret_reference::{Manager, Reference, Template};
use tokio::time::Instant;
use zeroize::Zeroizing;

use crate::entry::Entry;
use crate::format;
use crate::snapshot::{FieldValue, Values};
use crate::source::Failure;
use crate::uses::{Place, Use, Uses};

/// The tenant is part of it, so that no tenant gets a value that was read for another.
pub(crate) type SecretKey = (TenantId, Manager, String);

pub(crate) fn key_of(tenant: &TenantId, reference: &Reference) -> SecretKey {
    (tenant.clone(), reference.manager, reference.path.clone())
}

#[derive(Default)]
pub(crate) struct Tracker {
    pub(crate) uses: Uses,
    pub(crate) entries: BTreeMap<SecretKey, Entry>,
    /// Whether either has changed since the last evaluation.
    pub(crate) is_dirty: bool,
    statuses: BTreeMap<(Place, Reference), SecretStatus>,
}

#[derive(Default)]
pub(crate) struct Evaluation {
    pub(crate) of_upstreams: Values,
    pub(crate) of_others: Values,
    /// The references with a new state or version.
    pub(crate) changes: Vec<SecretStatus>,
}

impl Tracker {
    /// Forgets the secrets that nothing references anymore, and makes those of new references due.
    pub(crate) fn follow(&mut self, uses: Uses) {
        let mut old = std::mem::take(&mut self.entries);
        for (place, field) in &uses.fields {
            for reference in &field.references {
                let entry = self.entries.entry(key_of(&place.0.tenant, reference));
                let entry = entry.or_insert_with_key(|key| old.remove(key).unwrap_or_default());
                if self.uses.fields.get(place) != Some(field) {
                    entry.due = None;
                }
            }
        }
        (self.uses, self.is_dirty) = (uses, true);
    }

    pub(crate) fn evaluate(&mut self) -> Evaluation {
        let (mut result, old) = (Evaluation::default(), std::mem::take(&mut self.statuses));
        for (place, field) in &self.uses.fields {
            let (record, value) = (&place.0, self.field_value(&place.0.tenant, field));
            for reference in &field.references {
                let status = self.status(place, reference, value.as_ref().err());
                let key = (place.clone(), reference.clone());
                let is_same =
                    |old: &SecretStatus| (old.state, &old.version) == (status.state, &status.version);
                if status.state != SecretState::Pending && !old.get(&key).is_some_and(is_same) {
                    result.changes.push(status.clone());
                }
                self.statuses.insert(key, status);
            }
            let Ok(value) = value else { continue };
            let values =
                if record.kind == "upstream" { &mut result.of_upstreams } else { &mut result.of_others };
            let own =
                values.entry(record.tenant.clone()).or_default().entry(record.name.clone()).or_default();
            own.push(FieldValue { format: field.format, stored: field.stored.clone(), value });
        }
        self.is_dirty = false;
        result
    }

    fn value(&self, tenant: &TenantId, reference: &Reference) -> Result<Zeroizing<String>, Failure> {
        let mut value = self
            .entries
            .get(&key_of(tenant, reference))
            .unwrap_or(&Entry::default())
            .secret()?
            .value(&reference.key)?;
        // A token that was uploaded from a file ends in a line break. Documents keep theirs.
        let line = value.trim_end_matches(['\r', '\n']);
        if !line.contains('\n') {
            let end = line.len();
            value.truncate(end);
        }
        Ok(value)
    }

    pub(crate) fn field_value(&self, tenant: &TenantId, field: &Use) -> Result<Zeroizing<String>, Failure> {
        let invalid = |problem| Failure::new(SecretState::Invalid, problem);
        let template =
            Template::from_stored(&field.stored).ok_or_else(|| invalid("the reference is malformed"))?;
        let value = Zeroizing::new(template.fill(|reference| self.value(tenant, reference))?);
        format::check(field.format, &value).map_err(invalid)?;
        Ok(value)
    }

    fn status(&self, place: &Place, reference: &Reference, of_field: Option<&Failure>) -> SecretStatus {
        let (record, field) = place.clone();
        let entry = self.entries.get(&key_of(&record.tenant, reference));
        let misfit = of_field.filter(|failure| failure.state == SecretState::Invalid).cloned();
        let failure = self.value(&record.tenant, reference).err().or(misfit);
        let (state, problem) = match (failure, entry.and_then(|entry| entry.failure.as_ref())) {
            (Some(failure), _) => (failure.state, failure.problem),
            (None, Some(outage)) => (SecretState::Stale, outage.problem.clone()),
            (None, None) => (SecretState::Current, String::new()),
        };
        let version = entry.and_then(|entry| Some(entry.secret().ok()?.version.clone())).unwrap_or_default();
        SecretStatus { record, field, reference: reference.clone(), state, version, age_ms: None, problem }
    }

    pub(crate) fn count(&self, state: SecretState) -> usize {
        self.statuses.values().filter(|status| status.state == state).count()
    }

    pub(crate) fn statuses(&self, tenant: &TenantId, now: Instant) -> Vec<SecretStatus> {
        let age_ms = |reference| {
            let (_, read) = self.entries.get(&key_of(tenant, reference))?.held.as_ref()?;
            u64::try_from(now.saturating_duration_since(*read).as_millis()).ok()
        };
        let own = self.statuses.values().filter(|status| status.record.tenant == *tenant);
        own.map(|status| SecretStatus { age_ms: age_ms(&status.reference), ..status.clone() }).collect()
    }
}
