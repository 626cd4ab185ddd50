//! `ctl price`: prices, meterings, discounts and exchange rates.

mod command;
mod discount;
mod import;
pub mod map;
mod map_model;
#[cfg(test)]
mod map_tests;
mod metering;
mod rate;
pub(crate) mod text;

pub(crate) use command::{Command, run};
