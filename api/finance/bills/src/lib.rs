//! Reads a provider's bill from CSV as providers and spreadsheets write it, and compares it with recorded costs.
//!
//! What a file leaves open, such as `1.234` or `01/02/2026`, is an error that names the line and the option that settles
//! it. This crate does no I/O. Start at `bill.rs`, then `compare.rs`.

mod amount;
mod bill;
mod columns;
mod compare;
mod currency;
mod date;
mod discount;
mod format;
mod item;
mod names;
mod sheet;
mod table;
mod total;

pub use bill::{Bill, BillError, Layout, ReadOptions};
pub use compare::{Comparison, Recorded, Row, Status, compare};
pub use date::DateOrder;
pub use item::Item;
pub use sheet::Sheet;
