//! Sends one message to one recipient, by [`Mail`] or [`Sms`].
//!
//! It has no queue, retries or rate limit: only the caller knows whether a message is still useful.

mod error;
mod host;
mod mail;
mod oauth;
mod phone;
mod sms;
mod smtp;

pub use error::SendError;
pub use mail::{ATTACHMENTS_BYTES_MAX, Attachment, Mail};
pub use oauth::MailClient;
pub use phone::phone_number;
pub use sms::Sms;
