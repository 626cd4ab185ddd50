//! Runs the reports of schedules. `worker.rs` decides what is due and records the results; `attempt.rs` produces one
//! report and passes it to its sinks.

mod attempt;
mod worker;

pub(crate) use worker::run;
