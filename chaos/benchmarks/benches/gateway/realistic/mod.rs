//! The realistic call: TLS on both sides, a login token, a price, a hard budget, the recommended rules, and 1 KB of
//! arguments. Start at `measure.rs`.

pub mod content;
mod measure;
mod report;
mod route;
mod upstream;

pub use measure::Plan;
