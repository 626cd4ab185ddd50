//! Balances an upstream's replicas, and stops calls to servers that are down. A single URL or command is one replica.
//!
//! A caller can make its own requests fail, so failed requests only start a health check and lower a replica's
//! preference. It takes a failed check to move the sessions of others or to open the circuit.

mod circuit;
mod health_check;
mod models;
mod replica;
mod replicas;

pub(crate) use models::ModelCircuits;
pub use replica::ReplicaHealth;
pub(crate) use replica::{Replica, ReplicaId};
pub(crate) use replicas::Replicas;
