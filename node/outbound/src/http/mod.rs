//! The HTTP/1.1 client and its connection pools.

mod client;
mod first_response;
mod keep_alive;
#[cfg(test)]
mod keep_alive_tests;
mod origin;
mod retry_after;

pub use client::{Attempt, Outbound, RequestBody};
pub use origin::host_header;
pub use retry_after::retry_after;
