//! Sends one message to one recipient, by [`Mail`] or [`Sms`].
//!
//! It limits the connections to a mail server, but has no queue: only the caller knows whether a message is still useful.

mod error;
mod host;
mod letter;
mod mail;
mod oauth;
mod phone;
mod slots;
mod sms;
mod smtp;

pub use error::SendError;
pub use letter::{ATTACHMENTS_BYTES_MAX, Attachment, Letter};
pub use mail::{CONNECT_TIMEOUT, Mail, QUICK_RETRY_PAUSES};
pub use oauth::MailClient;
pub use phone::phone_number;
pub use slots::CONNECTIONS_MAX;
pub use sms::Sms;
