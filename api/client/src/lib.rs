//! What `ctl` and the console share as clients of the admin API: the service clients, pagination, and the reports that
//! are put together from several RPCs.
//!
//! This crate prints nothing, renders nothing and opens no socket. Start at `client.rs`.

mod client;
pub mod connect;
pub mod doctor;
mod pager;
pub mod provisioning;
mod transport;

pub use client::{AdminClient, error_code};
pub use pager::{PAGE_SIZE, Page, Pager, RecordPage};
pub use transport::Api;
