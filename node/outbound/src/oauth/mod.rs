//! The OAuth client behind every token request of the product. The caller provides the transport, because it knows
//! which hosts may be reached. Start reading at [`TokenClient::request`].

mod client;
mod error;
mod response;
#[cfg(test)]
mod tests;

pub use client::{ClientAuth, TokenClient};
pub use error::{TokenError, TokenErrorKind, reported};
pub use response::Tokens;
