//! A developer's machine: an empty home directory, the `only1` client, and the gateway's public address.

mod logins;
mod machine;
mod network;
mod systems;

pub use machine::Laptop;
