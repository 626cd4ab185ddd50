//! The record of processing and the input for an impact assessment. Both are tables of texts, which `ctl`, the console
//! and documents show without knowing their meaning.

mod impact;
mod inventory;
mod processing;
mod recipients;
mod render;

pub use impact::{IMPACT_DAYS, impact_input};
pub use inventory::Inventory;
pub use processing::processing_record;
pub use render::{document, is_wide, to_json};
