//! The description of one built-in format.

use only1mcp_domain::model::Detector;

pub(super) struct Format {
    pub(super) detector: Detector,
    pub(super) kind: &'static str,
    /// Every match starts with one of these, in any case.
    pub(super) keywords: &'static [&'static str],
    /// An ASCII regular expression that is matched where a keyword starts. Its group `secret`, if any, is the value.
    ///
    /// It must not fail after reading past many other keywords, or the search would take quadratic time. So unbounded
    /// repetitions come last, or stop before the next keyword.
    pub(super) pattern: &'static str,
    pub(super) start: Start,
    /// Accepts or rejects the value.
    pub(super) check: fn(&[u8]) -> bool,
}

/// Where a keyword counts.
#[derive(Clone, Copy)]
pub(super) enum Start {
    Anywhere,
    /// Not after a letter or digit, except that of a percent-encoded byte.
    Token,
    /// After a host name or `*` that is the first of several fields with colons between them.
    AfterHost,
    /// As `Token`, or at a capital letter in a name such as `patientMrn`. The regular expression matches the label
    /// alone, in any case, for values that stand elsewhere, as in a table.
    Label(&'static str),
    /// Anywhere. The match is the footer of a private key, and the value starts with the lines before it.
    Footer,
}

impl Start {
    pub(super) fn allows(self, before: &[u8], first: u8) -> bool {
        let Some(last) = before.last() else { return true };
        let starts_token = !last.is_ascii_alphanumeric()
            || matches!(before, [.., b'%', high, low] if high.is_ascii_hexdigit() && low.is_ascii_hexdigit());
        match self {
            Self::Anywhere | Self::Footer => true,
            Self::AfterHost => {
                let is_in_host = |byte: &u8| byte.is_ascii_alphanumeric() || b"*._-".contains(byte);
                let outside = before.iter().rfind(|byte| !is_in_host(byte));
                is_in_host(last) && !matches!(outside, Some(b':' | b'/'))
            }
            Self::Token => starts_token,
            Self::Label(_) => starts_token || (last.is_ascii_lowercase() && first.is_ascii_uppercase()),
        }
    }
}
