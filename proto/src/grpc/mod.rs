//! Client and server for the admin services, which `build/services.rs` generates code against.
//!
//! tonic's own generator compiles the whole gRPC stack once per method, on both sides. Here tonic sees only bytes, so
//! the stack is compiled once, and a method adds little more than the encoding of its two messages. The peer services
//! keep tonic's generator: they are few, and on the request path, where the extra copy and allocations would count.

mod client;
mod codec;
mod method;
pub mod progress;
mod server;

pub use client::{Client, Transport, UnaryResponse};
pub use method::{Method, Pending};
pub use server::{Gate, HandlerFn, Permit, Responses, SMALL_REQUEST_BYTES_MAX, Server};
