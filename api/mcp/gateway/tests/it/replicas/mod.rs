//! Upstreams with replicas or behind a balancer, and the circuit breaker.

mod balancing;
mod circuit;
mod cookies;
mod load;
mod server;
