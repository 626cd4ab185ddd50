//! openraft's two storage traits over our own stores: the log, and the state machine with its rows.

mod decode;
mod durable;
mod log_store;
#[cfg(test)]
mod log_store_tests;
mod open;
#[cfg(test)]
mod open_tests;
pub mod rows;
mod side_tables;
mod sole_member;
mod state_machine;
mod tail;

pub use log_store::{LogStore, PurgeGuard};
pub use open::{OpenError, install_rows, open};
pub use rows::LoadError;
pub use side_tables::SideTableRows;
pub use sole_member::SoleMember;
pub use state_machine::StateMachine;
