//! Balances an upstream's replicas, and stops calls to servers that are down. A single URL or command is one replica.
//!
//! A caller can make its own requests fail, so failed requests only start a health check and lower a replica's
//! preference. It takes a failed check to move the sessions of others or to open the circuit.

mod health;
mod models;
mod replica;
mod replicas;

pub use health::{Health, UpstreamHealth};
pub use models::ModelCircuits;
pub use replica::{Replica, ReplicaHealth, ReplicaId};
pub(crate) use replicas::Replicas;
