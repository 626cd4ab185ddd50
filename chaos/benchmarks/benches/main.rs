//! The benchmarks of the whole node, in one binary. The first argument names one: `cargo xtask bench NAME` passes it, and
//! takes the names from the directories beside this file.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::disallowed_types,
    reason = "a benchmark may fail loudly, and measures real time"
)]

mod analytics;
mod budgets;
mod builds;
mod commit;
mod common;
mod console;
mod flood;
mod gateway;
mod history;
mod inspection;
mod models;
mod pack;
mod protection;
mod rehearse;
mod revoke;
mod tenants;

use std::process::ExitCode;

fn main() -> ExitCode {
    match std::env::args().nth(1).unwrap_or_default().as_str() {
        "analytics" => analytics::main(),
        "budgets" => budgets::main(),
        "builds" => builds::main(),
        "commit" => commit::main(),
        "console" => console::main(),
        "flood" => flood::main(),
        "gateway" => return gateway::main(),
        "history" => history::main(),
        "inspection" => inspection::main(),
        "models" => models::main(),
        "pack" => pack::main(),
        "protection" => protection::main(),
        "rehearse" => rehearse::main(),
        "revoke" => revoke::main(),
        "tenants" => tenants::main(),
        _ => {
            eprintln!("error: name a benchmark: `cargo xtask bench` lists them");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}
