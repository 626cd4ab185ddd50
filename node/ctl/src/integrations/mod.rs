//! Delivery of events to other systems: `ctl alert`, `sink` and `webhook`; `ctl decoy`, whose use alerts report;
//! and `ctl secret`, for secret managers.

pub(crate) mod alert;
mod alert_replay;
pub(crate) mod decoy;
pub(crate) mod secret;
pub(crate) mod sink;
pub(crate) mod webhook;
