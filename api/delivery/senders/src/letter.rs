//! Builds a plain-text email, possibly with attachments, in which user input cannot inject headers or recipients.

use std::hash::{BuildHasher as _, RandomState};

use lettre::message::header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue};
use lettre::message::{Body, Mailbox, MultiPart, SinglePart};
use lettre::{Address, Message};

use crate::SendError;
use crate::error::refused;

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

/// An email for one recipient.
#[derive(Clone, Copy)]
pub struct Letter<'a> {
    /// Becomes the `Message-ID`, by which mail systems discard duplicates. Every retry must have the same.
    pub id: [u8; 16],
    /// A bare address.
    pub to: &'a str,
    pub subject: &'a str,
    pub text: &'a str,
    pub attachments: &'a [Attachment<'a>],
    /// Somebody waits for the result, so replies before the message is sent get 30 seconds instead of five minutes.
    pub is_interactive: bool,
}

impl<'a> Letter<'a> {
    /// An email without attachments, with a random id.
    pub fn new(to: &'a str, subject: &'a str, text: &'a str) -> Self {
        let half = || u128::from(RandomState::new().hash_one(to));
        let id = ((half() << 64) | half()).to_be_bytes();
        Self { id, to, subject, text, attachments: &[], is_interactive: false }
    }

    /// Parses sender and recipient.
    pub(crate) fn addresses(&self, from: &str) -> Result<(Mailbox, Address), SendError> {
        let from: Mailbox = one_line(from, HEADER_BYTES_MAX)
            .ok_or_else(|| refused("write the sender as gate@example.com or Gate <gate@example.com>"))?;
        let to: Address = one_line(self.to, ADDRESS_BYTES_MAX)
            .ok_or_else(|| refused("the recipient is not one mail address: correct it"))?;
        Ok((from, to))
    }

    pub(crate) fn encode(&self, from: &Mailbox, to: &Address) -> Result<Vec<u8>, SendError> {
        let Self { id, subject, text, attachments, .. } = *self;
        let domain =
            Some(from.email.domain()).filter(|domain| domain.is_ascii()).unwrap_or("only1mcp.invalid");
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
            .from(from.clone())
            .to(Mailbox::new(None, to.clone()))
            .subject(subject.replace(breaks_line, " "))
            .message_id(Some(format!("<{:032x}@{domain}>", u128::from_be_bytes(id))))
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
        message
            .map(|message| message.formatted())
            .map_err(|_| refused("no mail can be made for these addresses: check sender and recipient"))
    }
}

fn one_line<T: std::str::FromStr>(text: &str, bytes_max: usize) -> Option<T> {
    if text.len() > bytes_max || text.contains(breaks_line) { None } else { text.parse().ok() }
}

fn breaks_line(sign: char) -> bool {
    sign.is_control() || matches!(sign, '\u{2028}' | '\u{2029}')
}
