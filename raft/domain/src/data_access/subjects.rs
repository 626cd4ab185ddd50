//! Hashes the ids of the data subjects in a call.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::record::DataAccess;
use crate::command::Secret32;
use crate::decide::number;
use crate::ids::{SubjectHash, TenantId};
use crate::model::DataClass;
use crate::state::State;
use crate::{limits, secret};

/// The key for the subjects of one tenant. It is the cluster's secret, which all nodes share, backups contain, and no
/// key rotation changes. So an id has one hash for as long as the trail is kept.
#[derive(Clone, Debug)]
pub struct SubjectKey {
    secret: Secret32,
    tenant: TenantId,
}

impl SubjectKey {
    /// `None` before the cluster is formed.
    pub fn of(state: &State, tenant: &TenantId) -> Option<Self> {
        Some(Self { secret: state.cluster.as_ref()?.key_hash_key.clone(), tenant: tenant.clone() })
    }

    /// Shape: the first 16 bytes of the HMAC-SHA3-256 of `data subject:TENANT:CLASS:ID`, without spaces around the id.
    pub fn hash(&self, class: DataClass, id: &str) -> SubjectHash {
        let mac = secret::mac(
            &self.secret,
            &format!("data subject:{}:{}:{}", self.tenant, class.name(), id.trim()),
        );
        SubjectHash(mac.0.first_chunk::<16>().copied().unwrap_or_default())
    }
}

/// A part of a call names more than [`limits::DATA_SUBJECTS_PER_CALL_MAX`] subjects.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("it names more than {} data subjects", limits::DATA_SUBJECTS_PER_CALL_MAX)]
pub struct TooManySubjects;

/// Finds the subjects in one part of the calls of one item.
#[derive(Clone, Debug)]
pub struct SubjectFinder {
    pub(super) key: SubjectKey,
    pub(super) pointers: BTreeSet<(DataClass, String)>,
}

impl SubjectFinder {
    /// Returns the classes whose subjects it finds.
    pub fn classes(&self) -> impl Iterator<Item = DataClass> {
        self.pointers.iter().map(|(class, _)| *class).collect::<BTreeSet<_>>().into_iter()
    }

    /// Whether it finds every subject that `other` finds.
    pub fn includes(&self, other: &Self) -> bool {
        self.pointers.is_superset(&other.pointers)
    }

    /// Returns `access` with the subjects that `select` finds. That function gets the pointers of one class, and
    /// returns the JSON texts of their values, and whether there may be more than it could read.
    pub fn find(
        &self,
        mut access: DataAccess,
        select: impl Fn(&[&str]) -> (BTreeSet<String>, bool),
    ) -> Result<DataAccess, TooManySubjects> {
        for class in self.classes() {
            let of_class = self.pointers.iter().filter(|(of, _)| *of == class);
            let (values, is_incomplete) =
                select(&of_class.map(|(_, pointer)| pointer.as_str()).collect::<Vec<_>>());
            access.incomplete.extend(is_incomplete.then_some(class));
            // Repetitions do not count toward the bound, so they must not cost a hash each.
            let mut seen = BTreeSet::new();
            let is_new = |id: &Cow<'_, str>| !id.trim().is_empty() && seen.insert(id.trim().to_owned());
            for id in values.iter().map(|json| id_of(json)).filter(is_new) {
                access.classes.entry(class).or_default().insert(self.key.hash(class, &id));
                if access.subject_count() > limits::DATA_SUBJECTS_PER_CALL_MAX {
                    return Err(TooManySubjects);
                }
            }
        }
        Ok(access)
    }
}

/// Returns a string without its escapes, or a number in its plainest form.
fn id_of(json: &str) -> Cow<'_, str> {
    match json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(content) => serde_json::from_str::<String>(json).map_or(Cow::Borrowed(content), Cow::Owned),
        None => number(json).map_or(Cow::Borrowed(json), |exact| Cow::Owned(exact.normalize().to_string())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key() -> SubjectKey {
        SubjectKey { secret: Secret32([1; 32]), tenant: TenantId::new("acme").unwrap() }
    }

    fn find(values: &BTreeSet<String>) -> Result<BTreeSet<SubjectHash>, TooManySubjects> {
        let finder = SubjectFinder { key: key(), pointers: [(DataClass::Health, "/id".to_owned())].into() };
        let mut access = finder.find(DataAccess::default(), |_| (values.clone(), false))?;
        Ok(access.classes.remove(&DataClass::Health).unwrap_or_default())
    }

    fn hashes(ids: &[&str]) -> Result<BTreeSet<SubjectHash>, TooManySubjects> {
        Ok(ids.iter().map(|id| key().hash(DataClass::Health, id)).collect())
    }

    /// Stored events are searched with this construction for as long as they are kept. The value is from Python's `hmac`.
    #[test]
    fn hash_is_frozen_and_differs_by_tenant_and_class() {
        let hash = key().hash(DataClass::Health, " P-1001 ");
        assert_eq!(hash.to_string(), "80890bf76add3e48b35d083f685a418d");
        assert_ne!(hash, key().hash(DataClass::Personal, "P-1001"));
        assert_ne!(
            hash,
            SubjectKey { tenant: TenantId::system(), ..key() }.hash(DataClass::Health, "P-1001")
        );
    }

    #[test]
    fn ids_are_hashed_in_their_plainest_form() {
        let values = [r#""\u0061""#, r#"" ""#, r#""007""#, "1.001e3", "1002.0"];
        assert_eq!(find(&values.map(str::to_owned).into()), hashes(&["a", "007", "1001", "1002"]));
    }

    #[test]
    fn data_subjects_per_call_max_counts_distinct_ids() {
        let found = |count: usize| {
            let values = (0..count).flat_map(|id| [id.to_string(), format!("{id}.0")]);
            find(&values.collect()).map(|found| found.len())
        };
        assert_eq!(found(limits::DATA_SUBJECTS_PER_CALL_MAX), Ok(limits::DATA_SUBJECTS_PER_CALL_MAX));
        assert_eq!(found(limits::DATA_SUBJECTS_PER_CALL_MAX + 1), Err(TooManySubjects));
    }
}
