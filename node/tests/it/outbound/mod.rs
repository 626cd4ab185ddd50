//! Outbound connections through Squid, and to nginx with client certificates.

pub mod peers;
mod upstreams;
