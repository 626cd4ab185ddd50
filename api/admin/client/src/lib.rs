//! What `ctl` and the console share as clients of the admin API: typed calls, pagination, and the reports that
//! are put together from several RPCs.
//!
//! This crate prints nothing, renders nothing and opens no socket. Start at `client.rs`.

pub mod audit;
mod client;
pub mod clock;
pub mod comparison;
mod dashboard;
pub mod doctor;
mod frameworks;
pub mod import;
pub mod incident;
pub mod inspection;
pub mod models;
mod offboard;
mod pager;
pub mod price_map;
pub mod progress;
pub mod provisioning;
mod query;
mod review;
pub mod roster;
pub mod tool_changes;
mod transport;
mod twins;
pub mod undeclared;

pub use client::{AdminClient, IntoRequest, PendingResponse, error_code, retry_pause};
pub use dashboard::decode_dashboard;
pub use frameworks::FrameworkReport;
pub use only1mcp_text::period;
pub use pager::{ListRequest, PAGE_SIZE, Page, Pager};
pub use query::QueryRows;
pub use transport::{Api, LEVEL_HEADER};
