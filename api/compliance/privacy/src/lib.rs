//! What data protection law asks of the gateway's data: the export of a person's data, the record of processing, and the
//! input for an impact assessment.
//!
//! This crate does no I/O, reads no clock, holds no key and authorizes nobody. Start at `export/person.rs`, which decides
//! what belongs to a person, and at `report/processing.rs`.

pub mod export;
pub mod json;
pub mod report;
