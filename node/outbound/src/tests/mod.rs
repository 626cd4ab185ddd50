//! Tests the client against servers on loopback. `node/tests/it/outbound` adds Squid and nginx.

mod proxy;
mod servers;
mod tls;
