//! The wire format: the generated types of every `.proto` file, and their conversion to and from domain types.
//!
//! This package owns the bytes of the Raft log, of stored rows, and of all messages between nodes and clients. It
//! contains no rules and opens no sockets. Start at `proto/model.proto` and `codec/mod.rs`; `image.rs` checks a
//! snapshot of the whole state.

pub mod codec;
mod generated;
pub mod grpc;
pub mod image;
pub mod markers;
mod redacted;
pub mod shares;

pub use generated::admin::v1 as admin;
pub use generated::envoy;
pub use generated::log::v1 as log;
pub use generated::model::v1 as model;
pub use generated::peer::v1 as peer;
pub use generated::snapshot::v1 as snapshot;

/// The descriptors of all `.proto` files, for gRPC reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors.bin"));
