//! `ctl price`: prices, meterings, discounts and exchange rates.

mod command;
mod discount;
mod import;
pub mod map;
mod map_model;
#[cfg(test)]
mod map_tests;
mod map_variant;
mod metering;
mod rate;
pub(crate) mod text;
mod variant;

pub(crate) use command::{Command, run};
