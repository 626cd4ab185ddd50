//! Simulated worlds: three or five nodes with the real domain, consensus and enforcement on a simulated network, clock
//! and disk.
//!
//! One seed determines latencies, faults, workload, disk contents after a crash, and the nodes' randomness and
//! clocks. The same seed produces identical output. No other crate depends on this one. Start at `world/` (the
//! driver), `invariants/` (one per file, with its source), `oracle.rs` (what clients were promised) and `bin/fuzz.rs`
//! (running seeds). A process runs only one world: see `seeded.rs`.

mod agent;
mod client;
mod coincidences;
mod delegator;
mod faults;
mod fixtures;
mod history;
pub mod invariants;
mod linear;
mod models;
mod node;
mod operator;
mod oracle;
mod prices;
mod registrar;
mod report;
mod rng;
mod scenarios;
mod seeded;
mod shared;
mod storage_steps;
mod trace;
mod world;

pub use report::Report;
pub use scenarios::Scenario;
pub use seeded::run;
pub use world::{Mutant, Options};
