//! Code that the benchmarks share: flags, latencies, processes with their CPU time and memory, and the printed table.

mod args;
mod latency;
pub mod process;
mod table;

pub use args::Args;
pub use latency::Latencies;
pub use process::{Guard, cpu, memory_mib, pick_ports, program, temp_dir};
pub use table::Table;
