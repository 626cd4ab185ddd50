//! `only1mcp witness`: stores only the last checkpoint of each configured chain. It shares no disk, key or state with
//! the cluster, so the cluster cannot retract what the witness has signed.

mod command;

pub use command::{WitnessArgs, run};
