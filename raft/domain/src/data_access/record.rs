//! What the admission and the completion of a call record of its declared data, and its form in their audit events.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;

use crate::audit::AuditEvent;
use crate::ids::SubjectHash;
use crate::limits;
use crate::model::DataClass;

pub(super) const CLASSES_DETAIL: &str = "data_class";
const PURPOSE_DETAIL: &str = "purpose";
pub(super) const INCOMPLETE_DETAIL: &str = "subjects_incomplete";
/// Followed by the class and a number.
const SUBJECTS_DETAIL: &str = "subjects ";
/// The detail of a read of the audit trail that says what was asked for.
const REQUEST_DETAIL: &str = "asked";
/// How [`report_text`] begins for a patient.
const PATIENT_REPORT: &str = "data access: phi_data";
/// A hash has 32 digits, and a space separates it from the next.
const SUBJECTS_PER_DETAIL: usize = limits::EVENT_TEXT_BYTES_MAX / 33;

/// The declared data in the arguments of a call, or in its result.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DataAccess {
    /// Every declared class, with the subjects that were found.
    pub classes: BTreeMap<DataClass, BTreeSet<SubjectHash>>,
    /// Empty if the caller stated none that is declared.
    pub purpose: String,
    /// The classes in which the caller may have got data of subjects that are not listed.
    pub incomplete: BTreeSet<DataClass>,
}

impl DataAccess {
    pub fn subject_count(&self) -> usize {
        self.classes.values().map(BTreeSet::len).sum()
    }

    /// Returns what the call's completion records if no subject is found in its result.
    pub fn without_subjects(&self) -> Self {
        let classes = self.classes.keys().map(|class| (*class, BTreeSet::new())).collect();
        Self { classes, purpose: self.purpose.clone(), incomplete: BTreeSet::new() }
    }

    /// Returns the details of an audit event. Their form is frozen.
    pub fn to_details(&self) -> Vec<(String, String)> {
        let names: Vec<&str> = self.classes.keys().map(|class| class.name()).collect();
        let mut details = vec![(CLASSES_DETAIL.to_owned(), names.join(" "))];
        if !self.purpose.is_empty() {
            details.push((PURPOSE_DETAIL.to_owned(), self.purpose.clone()));
        }
        if !self.incomplete.is_empty() {
            let names: Vec<&str> = self.incomplete.iter().map(|class| class.name()).collect();
            details.push((INCOMPLETE_DETAIL.to_owned(), names.join(" ")));
        }
        for (class, subjects) in &self.classes {
            let hashes: Vec<String> = subjects.iter().map(ToString::to_string).collect();
            for (number, chunk) in (1u32..).zip(hashes.chunks(SUBJECTS_PER_DETAIL)) {
                details.push((format!("{SUBJECTS_DETAIL}{} {number}", class.name()), chunk.join(" ")));
            }
        }
        details
    }

    /// Reads the details of an audit event. `None` if it is not about declared data.
    pub fn of_details(details: &[(String, String)]) -> Option<Self> {
        let value_of = |wanted: &str| details.iter().find(|(name, _)| name == wanted).map(|(_, value)| value);
        let classes = value_of(CLASSES_DETAIL)?.split(' ').filter_map(DataClass::parse);
        let mut access = Self {
            classes: classes.map(|class| (class, BTreeSet::new())).collect(),
            purpose: value_of(PURPOSE_DETAIL).cloned().unwrap_or_default(),
            incomplete: classes_in(details, INCOMPLETE_DETAIL).collect(),
        };
        for (name, value) in details {
            if let Some(class) = class_of_subjects(name) {
                access
                    .classes
                    .entry(class)
                    .or_default()
                    .extend(value.split(' ').filter_map(SubjectHash::parse_hex));
            }
        }
        Some(access)
    }

    /// Returns the hashes among the details of an audit event, as text.
    pub fn hashes_in<T: Deref<Target = str>>(details: &[(T, T)]) -> impl Iterator<Item = &str> {
        details
            .iter()
            .filter(|(name, _)| class_of_subjects(name).is_some())
            .flat_map(|(_, value)| value.split(' '))
    }
}

/// Returns the classes that the detail `wanted` lists.
pub(super) fn classes_in<T: Deref<Target = str>>(
    details: &[(T, T)],
    wanted: &str,
) -> impl Iterator<Item = DataClass> {
    let detail = details.iter().find(|(name, _)| &**name == wanted);
    detail.into_iter().flat_map(|(_, value)| value.split(' ')).filter_map(DataClass::parse)
}

/// `None` if the detail with this name does not list subjects.
pub(super) fn class_of_subjects(name: &str) -> Option<DataClass> {
    DataClass::parse(name.strip_prefix(SUBJECTS_DETAIL)?.split_once(' ')?.0)
}

/// Returns the most sensitive data class of an event, or the kind of its resource if it has none.
pub fn resource_type(event: &AuditEvent) -> &str {
    event.detail(CLASSES_DETAIL).and_then(|classes| classes.split(' ').next()).unwrap_or(&event.resource.kind)
}

/// Returns how the event of an access report names its subject.
pub fn report_text(class: DataClass, hash: &str) -> String {
    format!("data access: {} subject {hash}", class.name())
}

/// Whether the event is of a call, and has the hashes of patients.
pub fn names_patients(event: &AuditEvent) -> bool {
    event.details.iter().any(|(name, _)| class_of_subjects(name) == Some(DataClass::Health))
}

/// Removes the hashes of patients from a copy of the event of a call or an access report. Returns whether it had any.
pub fn omit_patients(event: &mut AuditEvent) -> bool {
    let count = event.details.len();
    event.details.retain(|(name, _)| class_of_subjects(name) != Some(DataClass::Health));
    let mut details = event.details.iter_mut();
    if let Some((_, text)) =
        details.find(|(name, text)| name == REQUEST_DETAIL && text.starts_with(PATIENT_REPORT))
    {
        text.truncate(PATIENT_REPORT.len());
        return true;
    }
    event.details.len() < count
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn details_keep_their_form_and_are_read_back() {
        let patients = (0..16).map(|byte| SubjectHash([byte; 16])).collect();
        let classes = [(DataClass::Personal, BTreeSet::new()), (DataClass::Health, patients)].into();
        let access = DataAccess { classes, purpose: "treatment".to_owned(), ..DataAccess::default() };
        let details = access.to_details();
        let names: Vec<&str> = details.iter().map(|(name, _)| name.as_str()).collect();
        assert_eq!(names, ["data_class", "purpose", "subjects phi_data 1", "subjects phi_data 2"]);
        assert_eq!(details[0].1, "phi_data personal_data");
        assert_eq!(details[3].1, "0f".repeat(16));
        assert!(details[2].1.len() <= limits::EVENT_TEXT_BYTES_MAX);
        assert_eq!(DataAccess::hashes_in(&details).count(), 16);
        assert_eq!(DataAccess::of_details(&details), Some(access));
        assert_eq!(DataAccess::of_details(&details[1..]), None);
    }
}
