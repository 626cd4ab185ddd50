//! Finds the ids of data subjects in a call, and hashes them.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::record::DataAccess;
use super::select::{scalar, select};
use crate::command::Secret32;
use crate::ids::{SubjectHash, TenantId};
use crate::model::{CallPart, DataClass};
use crate::state::State;
use crate::{limits, secret};

/// Where results have texts that may be JSON: those of tools, resources and prompts.
const TEXTS: [&str; 5] = [
    "/content/*/text",
    "/content/*/resource/text",
    "/contents/*/text",
    "/messages/*/content/text",
    "/messages/*/content/resource/text",
];
/// SDKs wrap a tool's return value in one of these members.
const WRAPPERS: [&str; 3] = ["", "/result", "/content"];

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
    pub(super) part: CallPart,
    pub(super) pointers: BTreeSet<(DataClass, String)>,
}

impl SubjectFinder {
    /// Returns `access` with the subjects in `json`, which is the arguments or the whole result.
    pub fn find(&self, mut access: DataAccess, json: &str) -> Result<DataAccess, TooManySubjects> {
        match self.part {
            CallPart::Arguments => self.add(&mut access, json)?,
            CallPart::Result => {
                for root in roots_of_result(json) {
                    let mut tops = WRAPPERS.iter().flat_map(|wrapper| select(&root, wrapper));
                    tops.try_for_each(|top| self.add(&mut access, top))?;
                }
            }
        }
        Ok(access)
    }

    fn add(&self, access: &mut DataAccess, json: &str) -> Result<(), TooManySubjects> {
        for (class, pointer) in &self.pointers {
            let values = select(json, pointer).into_iter();
            // A pointer to a list of ids needs no `*` at its end.
            let values = values
                .flat_map(|value| if value.starts_with('[') { select(value, "/*") } else { vec![value] });
            // Repetitions do not count toward the bound, so they must not cost a hash each.
            let mut seen = BTreeSet::new();
            let is_new = |id: &Cow<'_, str>| !id.trim().is_empty() && seen.insert(id.trim().to_owned());
            for id in values.filter_map(scalar).filter(is_new) {
                access.classes.entry(*class).or_default().insert(self.key.hash(*class, &id));
                if access.subject_count() > limits::DATA_SUBJECTS_PER_CALL_MAX {
                    return Err(TooManySubjects);
                }
            }
        }
        Ok(())
    }
}

/// Returns the structured content and the texts of a result.
fn roots_of_result(result: &str) -> Vec<Cow<'_, str>> {
    let texts = TEXTS.iter().flat_map(|pointer| select(result, pointer)).filter_map(scalar);
    select(result, "/structuredContent").into_iter().map(Cow::Borrowed).chain(texts).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key() -> SubjectKey {
        SubjectKey { secret: Secret32([1; 32]), tenant: TenantId::new("acme").unwrap() }
    }

    fn find(part: CallPart, pointer: &str, json: &str) -> Result<BTreeSet<SubjectHash>, TooManySubjects> {
        let finder =
            SubjectFinder { key: key(), part, pointers: [(DataClass::Health, pointer.to_owned())].into() };
        let mut access = finder.find(DataAccess::default(), json)?;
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
    fn every_id_that_an_upstream_could_read_is_found() {
        let cases: [(&str, &[&str]); 8] = [
            (r#"{"patient": "a", "other": "b"}"#, &["a"]),
            (r#"{"patient": ["a", 7, null, {}, ""]}"#, &["a", "7"]),
            (r#"{"patient": "a", "patient": "b", "PATIENT": "c"}"#, &["a", "b", "c"]),
            (r#"{"p\u0061tient": "\u0061"}"#, &["a"]),
            (r#"{"\ud800": 1, "patient": "a"}"#, &["a"]),
            (r#"{"patient": [1.001e3, 1002.0]}"#, &["1001", "1002"]),
            (r#"{"result": {"patient": "a"}}"#, &[]),
            ("", &[]),
        ];
        for (json, ids) in cases {
            assert_eq!(find(CallPart::Arguments, "/patient", json), hashes(ids), "{json}");
        }
        assert_eq!(find(CallPart::Arguments, "/a~1b/1", r#"{"a/b": ["x", "y"]}"#), hashes(&["y"]));
    }

    #[test]
    fn ids_are_found_in_structured_content_wrappers_and_texts() {
        let result = r#"{
            "structuredContent": {"result": {"rows": [{"id": "a"}, {"id": "b"}]}},
            "content": [
                {"type": "text", "text": "no JSON"},
                {"type": "text", "text": "{\"rows\": [{\"id\": \"c\"}]}"},
                {"type": "resource", "resource": {"text": " {\"rows\": {\"x\": {\"id\": 4}}}"}}
            ]
        }"#;
        assert_eq!(find(CallPart::Result, "/rows/*/id", result), hashes(&["a", "b", "c", "4"]));
    }

    #[test]
    fn data_subjects_per_call_max_counts_distinct_ids() {
        let found = |count: usize| {
            let ids: Vec<usize> = (0..count).chain(0..count).collect();
            find(CallPart::Arguments, "/ids", &format!(r#"{{"ids": {ids:?}}}"#)).map(|found| found.len())
        };
        assert_eq!(found(limits::DATA_SUBJECTS_PER_CALL_MAX), Ok(limits::DATA_SUBJECTS_PER_CALL_MAX));
        assert_eq!(found(limits::DATA_SUBJECTS_PER_CALL_MAX + 1), Err(TooManySubjects));
    }
}
