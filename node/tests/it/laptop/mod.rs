//! A developer's machine: an empty home directory, the `only1` client, and the gateway's public address.

mod connect;
mod everyday;
mod logins;
mod machine;
mod network;
mod public_api;
mod runs;
mod start;
mod systems;

pub use machine::Laptop;
