//! A simulated node: real consensus and enforcement over a disk, clock, network and randomness that a seed decides.

mod agent_call;
mod client_port;
mod client_protocol;
mod crash_points;
mod disk;
mod encryption;
mod host;
mod monotonic_skew;
mod network;
pub mod observer;
mod repeats;
mod setup;
mod software;
mod watched_stores;

pub use client_protocol::{Answer, CallRequest, Request};
pub use encryption::encryptor;
pub use host::{RunningNode, SimHost};
pub(crate) use software::SYNC_MS_MAX;
pub use software::software;
pub use watched_stores::is_uncompressed;

pub const PEER_PORT: u16 = 7_100;
pub const CLIENT_PORT: u16 = 7_300;
pub const SEGMENT_EVENTS: usize = 16;
