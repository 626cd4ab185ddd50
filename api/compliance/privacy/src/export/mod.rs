//! The export of a person's data. Source: GDPR, articles 15 and 20.

mod mentions;
mod person;
mod records;
pub mod sections;
mod writer;

pub use person::{EventSelection, Person};
pub use records::{Encrypted, write_records};
pub use writer::{ExportWriter, List};
