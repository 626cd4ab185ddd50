//! Checks values against the rules of their fields, which `apply` can check only for literals.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::secret_reference::SecretFormat;

/// Errors: the problem, which quotes nothing.
pub(crate) fn check(format: SecretFormat, text: &str) -> Result<(), &'static str> {
    let is_key = text.contains("PRIVATE KEY-----");
    let (fits, problem) = match format {
        _ if text.contains('\0') => (false, "the value has a zero byte"),
        SecretFormat::Text => return Ok(()),
        SecretFormat::Header => (
            text.chars().all(|c| matches!(c, ' '..='~' | '\t')),
            "the value has a character that no header can carry",
        ),
        SecretFormat::Line => (!text.contains(char::is_control), "the value has a control character"),
        SecretFormat::JwtSecret if !text.contains("-----BEGIN") => return Ok(()),
        SecretFormat::PrivateKey | SecretFormat::JwtSecret => {
            (is_key, "the value is not a private key in PEM")
        }
        // Only operators may choose plain HTTP, and whoever writes the secret need not be one.
        SecretFormat::HttpsUrl => (
            text.starts_with("https://") && text.parse::<http::Uri>().is_ok(),
            "the value is not an https URL",
        ),
        SecretFormat::WebhookKey => {
            (webhook_key(text).is_some(), "the value is not `whsec_` and 32 bytes in base64")
        }
    };
    if fits { Ok(()) } else { Err(problem) }
}

pub(crate) fn webhook_key(text: &str) -> Option<Secret32> {
    BASE64_STANDARD.decode(text.strip_prefix("whsec_")?).ok()?.try_into().ok().map(Secret32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_follow_the_rules_of_literals() {
        for (format, good, bad) in [
            (SecretFormat::Header, "Bearer a", "a\r\nhost: b"),
            (SecretFormat::Line, "pässword", "a\nb"),
            (SecretFormat::Text, "a\nb", "a\0"),
            (SecretFormat::JwtSecret, "any text", "-----BEGIN PUBLIC KEY-----"),
            (SecretFormat::HttpsUrl, "https://hooks.example/a", "http://hooks.example/a"),
            (SecretFormat::WebhookKey, &format!("whsec_{}=", "A".repeat(43)), "whsec_AAAA"),
        ] {
            assert!(check(format, good).is_ok() && check(format, bad).is_err(), "{format:?}");
        }
    }
}
