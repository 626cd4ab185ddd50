//! Delivery of events to other systems: `ctl alert`, `sink` and `webhook`.

pub(crate) mod alert;
pub(crate) mod sink;
pub(crate) mod webhook;
