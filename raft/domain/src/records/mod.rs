//! How records of any kind are stored, indexed and read. `model/record.rs` lists the kinds, and each implements
//! [`Record`] beside its type.

mod key;
mod read;
mod record;
pub(crate) mod references;
mod size;
mod store;
mod table;
mod usage;
mod visitors;

pub use key::Key;
pub use read::NamedRecords;
pub use record::{CountBound, Keyed, Record, Stored};
pub use references::{OBSERVED, Reference, referrer};
pub use size::{
    LINE_BYTES, TEXT_OVERHEAD_BYTES, condition_values, conditions_bytes, constraints_bytes, networks_bytes,
    sum, texts,
};
pub use usage::RecordUsage;
pub(crate) use visitors::{EachKind, KindVisitor, RecordVisitor, each_kind, visit_kind, visit_record};
