//! Builds a plain-text email, possibly with attachments, in which user input cannot inject headers or recipients.

use std::time::Duration;

use lettre::message::header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue};
use lettre::message::{Body, Mailbox, MultiPart, SinglePart};
use lettre::{Address, Message};

use crate::error::refused;
use crate::{SendError, smtp};

const TIMEOUT: Duration = Duration::from_secs(10);
const ADDRESS_BYTES_MAX: usize = 254;
const HEADER_BYTES_MAX: usize = 512;
const TEXT_BYTES_MAX: usize = 64 * 1024;
/// The attachments of one email together. Encoding adds a third, and most servers take 20 MB.
pub const ATTACHMENTS_BYTES_MAX: usize = 10 << 20;

#[derive(Clone, Copy, Debug)]
pub struct Attachment<'a> {
    pub name: &'a str,
    pub media_type: &'a str,
    pub content: &'a [u8],
}

impl Attachment<'_> {
    fn part(&self) -> Result<SinglePart, SendError> {
        let invalid = || refused("an attachment cannot be encoded");
        // Base64 keeps the line endings of text files, so their bytes arrive unchanged.
        let body = Body::new_with_encoding(self.content.to_vec(), ContentTransferEncoding::Base64)
            .map_err(|_| invalid())?;
        let media_type = ContentType::parse(self.media_type).map_err(|_| invalid())?;
        Ok(lettre::message::Attachment::new(self.name.replace(breaks_line, " ")).body(body, media_type))
    }
}

/// A mail server and the account to use there.
#[derive(Clone, Copy)]
pub struct Mail<'a> {
    /// `smtps://host[:465]`, or `smtp://host[:587]`, which requires STARTTLS except on loopback without `authority`.
    pub url: &'a str,
    /// Certificates in PEM that are trusted beside the system's. May be empty.
    pub authority: &'a str,
    /// Empty where the server asks for no login.
    pub user: &'a str,
    pub password: &'a str,
    /// An OAuth access token, see [`crate::MailClient`]. With one, the login is by XOAUTH2 and needs no password.
    pub access_token: Option<&'a str>,
    /// `gate@example.com` or `Gate <gate@example.com>`.
    pub from: &'a str,
}

impl Mail<'_> {
    /// Submits an email for one bare address to the server, within ten seconds.
    pub async fn send(&self, to: &str, subject: &str, text: &str) -> Result<(), SendError> {
        self.send_with(to, subject, text, &[]).await
    }

    /// Like [`Mail::send`], with attachments.
    pub async fn send_with(
        &self,
        to: &str,
        subject: &str,
        text: &str,
        attachments: &[Attachment<'_>],
    ) -> Result<(), SendError> {
        let message = self.message(to, subject, text, attachments)?;
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        let sent = tokio::time::timeout_at(deadline, Box::pin(smtp::hand_over(self, &message))).await;
        let late =
            "the mail server takes too long: check its port, and whether that is for smtp:// or smtps://";
        let mut connection = sent.map_err(|_| SendError::Unavailable(late.to_owned()))??;
        // The server has accepted the email, so the result of QUIT is irrelevant.
        let _ = tokio::time::timeout_at(deadline, connection.quit()).await;
        Ok(())
    }

    fn message(
        &self,
        to: &str,
        subject: &str,
        text: &str,
        attachments: &[Attachment<'_>],
    ) -> Result<Message, SendError> {
        let from: Mailbox = one_line(self.from, HEADER_BYTES_MAX)
            .ok_or_else(|| refused("write the sender as gate@example.com or Gate <gate@example.com>"))?;
        let to: Address = one_line(to, ADDRESS_BYTES_MAX)
            .ok_or_else(|| refused("the recipient is not one mail address: correct it"))?;
        if subject.len() > HEADER_BYTES_MAX || text.len() > TEXT_BYTES_MAX {
            return Err(refused(format!(
                "shorten the mail to {HEADER_BYTES_MAX} bytes of subject and {TEXT_BYTES_MAX} of text"
            )));
        }
        if attachments.iter().map(|file| file.content.len()).sum::<usize>() > ATTACHMENTS_BYTES_MAX {
            return Err(refused(format!("the attachments exceed {ATTACHMENTS_BYTES_MAX} bytes")));
        }
        // RFC 3834: suppresses automatic replies.
        let automatic = HeaderName::new_from_ascii_str("Auto-Submitted");
        let builder = Message::builder()
            .from(from)
            .to(Mailbox::new(None, to))
            .subject(subject.replace(breaks_line, " "))
            .message_id(None)
            .raw_header(HeaderValue::new(automatic, "auto-generated".to_owned()));
        // Servers disagree on whether a lone carriage return ends a line, and with it the mail.
        let text = text.replace("\r\n", "\n").replace(['\r', '\0'], "\n").replace('\n', "\r\n");
        let message = if attachments.is_empty() {
            builder.header(ContentType::TEXT_PLAIN).body(text)
        } else {
            let mut parts = MultiPart::mixed().singlepart(SinglePart::plain(text));
            for attachment in attachments {
                parts = parts.singlepart(attachment.part()?);
            }
            builder.multipart(parts)
        };
        message.map_err(|_| refused("no mail can be made for these addresses: check sender and recipient"))
    }
}

fn one_line<T: std::str::FromStr>(text: &str, bytes_max: usize) -> Option<T> {
    if text.len() > bytes_max || text.contains(breaks_line) { None } else { text.parse().ok() }
}

fn breaks_line(sign: char) -> bool {
    sign.is_control() || matches!(sign, '\u{2028}' | '\u{2029}')
}
