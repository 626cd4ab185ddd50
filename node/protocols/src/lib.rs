//! The protocols that nodes run on top of consensus: membership (`members`, `listed`), key rotation (`encryption`),
//! erasure, checkpoints (`proofs`, `witness`) and retention.
//!
//! It does not depend on the gateway, the admin API or the command line. The `node` crate connects the protocols to
//! those, and starts their tasks. Each module says where to start reading.

pub mod encryption;
pub mod erasure;
pub mod listed;
pub mod listener;
pub mod members;
pub mod phase;
pub mod proofs;
pub mod retention;
pub mod witness;
