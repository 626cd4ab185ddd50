//! The RPCs of all administrative services. Start at `table.rs`.

mod declare;
mod table;

pub use table::SERVICES;
pub(crate) use table::{AUTHORITY, servers};
