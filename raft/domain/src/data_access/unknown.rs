//! Tells from a call's audit events whether its data subjects are known. Access reports, their index and incidents share
//! this definition.

use std::ops::Deref;

use super::record::{CLASSES_DETAIL, INCOMPLETE_DETAIL, class_of_subjects, classes_in};
use crate::audit::{AuditEvent, EventKind, EventOutcome};
use crate::model::DataClass;

/// Returns the classes of which the event names a subject.
pub fn named_classes<T: Deref<Target = str>>(event: &AuditEvent<T>) -> Vec<DataClass> {
    let mut classes: Vec<_> = event.details.iter().filter_map(|(name, _)| class_of_subjects(name)).collect();
    classes.dedup();
    classes
}

/// Returns the classes in which the caller may have got data of subjects that the trail does not name. `in_arguments`:
/// the [`named_classes`] of the call's admission. Empty if `event` is not a completion.
pub fn unknown_classes<T: Deref<Target = str>>(
    event: &AuditEvent<T>,
    in_arguments: &[DataClass],
) -> Vec<DataClass> {
    if event.kind != EventKind::DataAccess {
        return Vec::new();
    }
    let details = event.details.as_slice();
    let may_be_delivered = || {
        let has_answer = details.iter().any(|(name, bytes)| &**name == "result_bytes" && &**bytes != "0");
        event.outcome == EventOutcome::Unknown || (has_answer && event.outcome != EventOutcome::Denied)
    };
    let is_marked = |class: &DataClass| classes_in(details, INCOMPLETE_DETAIL).any(|one| one == *class);
    // Events before release 35 have no mark, and neither have those that a restart wrote.
    let names_nobody =
        |class: &DataClass| !in_arguments.contains(class) && !named_classes(event).contains(class);
    classes_in(details, CLASSES_DETAIL)
        .filter(|class| is_marked(class) || (names_nobody(class) && may_be_delivered()))
        .collect()
}
