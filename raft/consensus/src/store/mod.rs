//! openraft's two storage traits over our own stores: the log, and the state machine with its rows.

mod durable;
mod log_store;
mod open;
pub mod rows;
mod side_tables;
mod state_machine;
mod tail;

pub use log_store::{LogStore, PurgeGuard};
pub use open::{OpenError, install_rows, open};
pub use rows::LoadError;
pub use side_tables::SideTableRows;
pub use state_machine::StateMachine;
