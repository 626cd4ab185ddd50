//! The gate before every administrative method, on every transport.
//!
//! `caller.rs` checks the credential, the tenant's conditions and the key's scope before the body is read. `size.rs`
//! checks the body before it is decoded. The handler then checks the permission in the tenant that the request names.

mod caller;
mod grpc;
mod size;
mod slots;

pub(crate) use grpc::Gated;
pub(crate) use size::{LargeRequests, grpc_size_gate};
