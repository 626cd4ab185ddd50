//! The Records service: administered records of all kinds alike. Start at `apply.rs`: how records that somebody wants are
//! compared with the stored ones, and changed together.

mod access;
mod apply;
mod from_wire;
mod order;
mod people;
mod read;
mod service;
mod sink_defaults;
mod to_wire;
mod watch;

pub(crate) use apply::{applied_to_copy, name_message};
pub(crate) use service::RecordsService;
