//! Reads the failure that a provider reports. Source: SAML 2.0 Core, section 3.2.2.

use std::ops::RangeInclusive;

use crate::error::{MALFORMED, SamlError, refused};
use crate::xml::{Node, anywhere, at, only};

const PREFIX: &str = "urn:oasis:names:tc:SAML:2.0:status:";
const CODES_MAX: usize = 4;
const CODE_BYTES_MAX: usize = 128;
const MESSAGE_BYTES_MAX: usize = 1024;
const INVISIBLE: [RangeInclusive<char>; 5] = [
    '\u{61c}'..='\u{61c}',
    '\u{200b}'..='\u{200f}',
    '\u{202a}'..='\u{202e}',
    '\u{2060}'..='\u{206f}',
    '\u{feff}'..='\u{feff}',
];
const STANDARD_CODES: [&str; 22] = [
    "AuthnFailed",
    "InvalidAttrNameOrValue",
    "InvalidNameIDPolicy",
    "NoAuthnContext",
    "NoAvailableIDP",
    "NoPassive",
    "NoSupportedIDP",
    "PartialLogout",
    "ProxyCountExceeded",
    "RequestDenied",
    "RequestUnsupported",
    "RequestVersionDeprecated",
    "RequestVersionTooHigh",
    "RequestVersionTooLow",
    "Requester",
    "ResourceNotRecognized",
    "Responder",
    "TooManyResponses",
    "UnknownAttrProfile",
    "UnknownPrincipal",
    "UnsupportedBinding",
    "VersionMismatch",
];

/// A failure status. It is not authenticated: anybody can have written the fields.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    /// Outermost first, without the standard's URN prefix. At most 4 of 128 bytes each, without control characters.
    pub codes: Vec<String>,
    /// The `StatusMessage`, or empty. At most 1,024 bytes, without control characters.
    pub message: String,
}

impl Status {
    /// A sentence that is safe to show: it names only the most specific code that the standard defines.
    pub fn summary(&self) -> String {
        let code = self.codes.iter().rev().map(String::as_str).find(|code| STANDARD_CODES.contains(code));
        format!("the provider does not confirm the login ({})", code.unwrap_or("an unusual status"))
    }
}

/// Fails unless the response reports success.
pub(crate) fn check(response: &Node) -> Result<(), SamlError> {
    let top = only(response, &["Status", "StatusCode"]).ok_or_else(|| refused(MALFORMED))?;
    if code(top).strip_prefix(PREFIX) == Some("Success") {
        return Ok(());
    }
    let codes = anywhere(top, "StatusCode").into_iter().take(CODES_MAX).map(code);
    let message = at(response, &["Status", "StatusMessage"]);
    Err(SamlError::Denied(Status {
        codes: codes.map(|code| sanitize(code.trim_start_matches(PREFIX), CODE_BYTES_MAX)).collect(),
        message: message.first().map(|node| sanitize(&node.text, MESSAGE_BYTES_MAX)).unwrap_or_default(),
    }))
}

fn code(node: &Node) -> &str {
    node.attr("Value").unwrap_or_default().trim()
}

/// Returns one line without characters that are invisible or change the direction of text.
fn sanitize(text: &str, bytes_max: usize) -> String {
    let is_separator =
        |c: char| c.is_control() || c.is_whitespace() || INVISIBLE.iter().any(|range| range.contains(&c));
    let mut line = text.split(is_separator).filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
    while line.len() > bytes_max {
        line.pop();
    }
    line
}
