//! What this node knows of an upstream, common to all its connections. Start at `upstream.rs`.

mod circuit;
mod health_check;
mod list_store;
mod spare;
mod upstream;

pub use upstream::UpstreamState;
