//! `ctl price`: prices, meterings, discounts and exchange rates.

mod command;
mod discount;
mod import;
mod metering;
mod rate;
pub(crate) mod text;
mod variant;

pub(crate) use command::{Command, run};
