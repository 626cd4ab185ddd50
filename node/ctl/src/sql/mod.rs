//! `ctl sql`: runs a query, or describes the tables.

mod command;
mod result;

pub(crate) use command::{SqlArgs, print_query, run};
