//! What an interactive editor needs to change one record of any kind, without knowing the kind.
//!
//! `field.rs` describes the fields of a kind, `draft.rs` holds what a person has entered into them, and `record_file.rs`
//! turns that into YAML and into a record. All three use the names and notations of files.

mod amount;
mod build;
mod comparison;
mod draft;
mod field;
mod merge;
mod record_file;

pub use amount::typed_amount;
pub use build::Problems;
pub use comparison::Comparison;
pub use draft::{Draft, NO_ITEMS, join};
pub use field::{Control, Field, Input, Scalar};
pub use merge::{Conflict, Side, merge};
pub use record_file::{RecordFile, Secrets, is_displayable_reference, read_record};
