//! The gateway's side of a login by SAML 2.0: a request that goes out by redirect, and a response that is posted back.
//!
//! It has no state, no clock and no I/O, and takes no response that it did not ask for. The caller makes up the id of a
//! request and lets it be used once: that is what stops replays. Start reading at [`IdentityProvider::verify`].
//! Source: OASIS, "Profiles for SAML 2.0", section 4.1.

mod assertion;
mod error;
mod provider;
mod request;
mod response;
mod service;
mod shape;
mod xml;

pub use assertion::Assertion;
pub use error::SamlError;
pub use provider::IdentityProvider;
pub use response::RESPONSE_BYTES_MAX;
pub use service::Service;
