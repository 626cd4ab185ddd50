//! Code that the benchmarks share: flags, latencies, a cluster with an upstream and its load, and the printed table.

mod args;
pub mod cluster;
pub mod echo;
mod kernel;
mod latency;
pub mod load;
pub mod nginx;
mod paths;
pub mod threads;

pub use args::Args;
pub use latency::Latencies;
pub use only1mcp_test_support::process::{Guard, cpu, memory_mib, pick_ports, status_mib};
pub use only1mcp_test_support::table::Table;
pub use paths::{binary, program, temp_dir};
