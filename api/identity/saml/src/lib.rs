//! The service provider's side of SAML 2.0 single sign-on: metadata, login requests, and response verification.
//!
//! It has no state, no clock and no I/O. The caller prevents replays: it lets each request ID be answered once, and
//! accepts each ID of an unsolicited assertion once. Start reading at [`IdentityProvider::verify`].
//! Source: OASIS, "Profiles for SAML 2.0", section 4.1.

mod assertion;
mod certificate;
mod cipher;
mod conditions;
mod encryption;
mod envelope;
mod error;
mod key;
mod namespaces;
mod problems;
mod provider;
mod request;
mod response;
mod service;
mod shape;
mod signature;
mod status;
mod time;
mod xml;

pub use assertion::Assertion;
pub use envelope::RESPONSE_BYTES_MAX;
pub use error::SamlError;
pub use key::ServiceKey;
pub use problems::Problems;
pub use provider::{IdentityProvider, reduce_metadata};
pub use request::LoginRequest;
pub use response::{UNSOLICITED_AGE_MS_MAX, Unsolicited};
pub use service::Service;
pub use status::Status;
