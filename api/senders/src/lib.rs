//! Tells one person one thing, by [`Mail`] or by [`Sms`].
//!
//! It keeps no queue, never tries again and limits no rate: only the caller knows whether a message is still of use.

mod error;
mod host;
mod mail;
mod oauth;
mod phone;
mod sms;
mod smtp;

pub use error::SendError;
pub use mail::Mail;
pub use oauth::MailClient;
pub use phone::phone_number;
pub use sms::Sms;
