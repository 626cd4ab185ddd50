//! Keeps a voter that lost part of its log from causing the loss of committed entries (P6).
//!
//! `evidence.rs` recognizes a rollback. `survey.rs` asks the other voters what this node may have lost, and
//! `recovery.rs` opens the vote gate by their answers. If a loss went unnoticed, `overwritten.rs` stops the node that
//! still has the entries, and `lost_events.rs` reads them. `report.rs` is what operators see.

pub mod evidence;
mod lost_events;
pub mod overwritten;
pub mod recovery;
mod report;
pub mod survey;

pub use lost_events::LostEvents;
pub use report::{DamageReports, OVERWRITTEN};
