//! Access to declared health data and personal data: what a call needs, and what the audit trail keeps of it. The id of
//! a patient or customer never leaves this module except as a keyed hash.
//!
//! Start at `declared.rs`.

mod declared;
mod record;
mod subjects;
mod unknown;

pub use crate::ids::SubjectHash;
pub use declared::DeclaredData;
pub use record::{DataAccess, names_patients, omit_patients, report_text, resource_type};
pub use subjects::{SubjectFinder, SubjectKey, TooManySubjects};
pub use unknown::{named_classes, unknown_classes};
