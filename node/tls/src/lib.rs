//! The private certificate authority, TLS for every port, and the host clock and randomness that both need.
//!
//! It authenticates the peer of a connection, but does not authorize it. Start at `pki` (issuing certificates) and
//! `tls` (using them on ports).

pub mod host;
pub mod pki;
pub mod tls;
