//! The HTTP/1.1 client and its connection pools.

mod client;
mod first_response;
mod keep_alive;
#[cfg(test)]
mod keep_alive_tests;
mod origin;

pub use client::{Attempt, Outbound, RequestBody};
pub use origin::host_header;
