//! Serves `RepairCosts`, and proposes the corrections that `only1mcp-repair` plans. Start at `run.rs`.

pub(crate) mod first_prices;
mod owner;
mod port;
mod post;
pub(crate) mod run;
