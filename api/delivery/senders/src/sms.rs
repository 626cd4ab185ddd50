//! Builds an SMS request and parses the response. The caller sends it, so that a node has one HTTP client.
//! Source: Twilio Docs, "Message Resource".

use base64::prelude::{BASE64_STANDARD, Engine as _};
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderValue, Request, Response};
use serde_json::Value;

use crate::error::refused;
use crate::host::{self, SETTING_BYTES_MAX};
use crate::{SendError, phone_number};

const TWILIO: &str = "https://api.twilio.com";
const TEXT_CHARACTERS_MAX: usize = 1600;
const ID_BYTES_MAX: usize = 64;
const ANSWER_BYTES_MAX: usize = 64 * 1024;

/// An account with Twilio or a compatible service.
#[derive(Clone, Copy)]
pub struct Sms<'a> {
    /// What stands before `/2010-04-01`: `https://…`, on loopback also `http://…`. Empty for Twilio's own.
    pub url: &'a str,
    pub account: &'a str,
    pub token: &'a str,
    /// A number or a short code of the account, a sender name, or a messaging service (`MG…`).
    pub from: &'a str,
}

impl Sms<'_> {
    /// The request that sends `text` to one number.
    pub fn request(&self, to: &str, text: &str) -> Result<Request<Vec<u8>>, SendError> {
        let to =
            phone_number(to).ok_or_else(|| refused("write the recipient's number with + and its country"))?;
        if text.is_empty() || text.chars().nth(TEXT_CHARACTERS_MAX).is_some() {
            return Err(refused(format!("give the SMS a text of 1 to {TEXT_CHARACTERS_MAX} characters")));
        }
        let (kind, from) = match phone_number(self.from) {
            Some(number) => ("From", number),
            // A name may begin with MG too. A service's id is longer than any name.
            None if is_short_code(self.from) || is_sender_name(self.from) => ("From", self.from.to_owned()),
            None if self.from.starts_with("MG") && is_id(self.from) => {
                ("MessagingServiceSid", self.from.to_owned())
            }
            None => {
                let forms = "a number with +, a short code, a name of up to 11 characters, or a service MG…";
                return Err(refused(format!("write the sender of SMS as {forms}")));
            }
        };
        let login =
            self.login().ok_or_else(|| refused("give the SMS service's account (AC…) and its token"))?;
        let unfit = || refused("write the SMS service as https://host[/path], or leave it out for Twilio");
        let fields = [("To", to.as_str()), (kind, from.as_str()), ("Body", text)];
        let form = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
        Request::post(self.address().ok_or_else(unfit)?)
            .header(AUTHORIZATION, login)
            .header(ACCEPT, "application/json")
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .body(form.into_bytes())
            .map_err(|_| unfit())
    }

    /// Whether the service accepted the message. Delivery is not confirmed at this point.
    pub fn outcome(answer: &Response<Vec<u8>>) -> Result<(), SendError> {
        let body = Some(answer.body()).filter(|body| body.len() <= ANSWER_BYTES_MAX);
        let reply: Value = body.and_then(|body| serde_json::from_slice(body).ok()).unwrap_or_default();
        let failed = matches!(
            reply.get("status").and_then(Value::as_str),
            Some("failed" | "undelivered" | "canceled")
        );
        // A server that returns 200 for everything is not an SMS service.
        if answer.status().is_success() && reply.is_object() && !failed {
            return Ok(());
        }
        let status = answer.status().as_u16();
        let code = reply.get("code").or_else(|| reply.get("error_code")).and_then(Value::as_u64);
        let named = code.map(|code| format!(", error {code}")).unwrap_or_default();
        // Twilio changes its codes, so the status decides and they only choose the advice.
        if matches!(status, 408 | 429 | 500..) {
            return Err(SendError::Unavailable(format!(
                "the SMS service cannot now (status {status}{named}): try again"
            )));
        }
        let advice = match (status, code) {
            (_, Some(21211 | 21614)) => "check that the recipient's number is that of a mobile telephone",
            (_, Some(21212 | 21606 | 21659 | 21660)) => "choose a sender of this account that can send SMS",
            (_, Some(21408)) => "allow the recipient's country in the account's geo permissions",
            (_, Some(21608)) => "verify the recipient's number there, as trial accounts must",
            (_, Some(21610)) => "the recipient has opted out, and must send START to the sender",
            (401 | 403, _) => "check account and token",
            (404, _) | (_, None) => "check its address and the account",
            (_, Some(_)) => "look that error up in its manual",
        };
        Err(refused(format!("the SMS service does not take the message (status {status}{named}): {advice}")))
    }

    fn address(&self) -> Option<String> {
        let (url, host) = host::parsed(if self.url.is_empty() { TWILIO } else { self.url })?;
        let private = url.scheme() == "https" || (url.scheme() == "http" && host::is_loopback(&host));
        let base = url.as_str().trim_end_matches('/');
        private.then(|| format!("{base}/2010-04-01/Accounts/{}/Messages.json", self.account))
    }

    fn login(&self) -> Option<HeaderValue> {
        if !is_id(self.account) || !(1..=SETTING_BYTES_MAX).contains(&self.token.len()) {
            return None;
        }
        let both = BASE64_STANDARD.encode(format!("{}:{}", self.account, self.token));
        let mut login = HeaderValue::try_from(format!("Basic {both}")).ok()?;
        login.set_sensitive(true);
        Some(login)
    }
}

fn is_short_code(text: &str) -> bool {
    (3..=8).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Source: Twilio Docs, "Alphanumeric Sender ID".
fn is_sender_name(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b" +-_&.".contains(&byte);
    text.len() <= 11 && text.bytes().all(is_allowed) && text.bytes().any(|byte| byte.is_ascii_alphabetic())
}

fn is_id(text: &str) -> bool {
    (1..=ID_BYTES_MAX).contains(&text.len())
        && text.bytes().all(|sign| sign.is_ascii_alphanumeric() || b"-_".contains(&sign))
}
