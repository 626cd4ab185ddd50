//! Delivery of events to other systems: `ctl alert`, `sink` and `webhook`; and `ctl decoy`, whose use alerts report.

pub(crate) mod alert;
mod alert_replay;
pub(crate) mod decoy;
pub(crate) mod sink;
pub(crate) mod webhook;
