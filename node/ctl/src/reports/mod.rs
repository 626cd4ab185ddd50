//! `ctl schedule` and `ctl dashboard`.

pub(crate) mod dashboard;
pub(crate) mod schedule;
mod schedule_create;
mod schedule_status;
