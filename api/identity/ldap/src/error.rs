//! Keeps "this person is gone" apart from "the directory cannot tell": only the first is a reason to end sessions.

use only1mcp_outbound::OutboundError;

/// The only refusal that comes before the password is checked, so it must not be shown to the person.
pub const AMBIGUOUS_NAME: &str = "the name fits more than one account";

/// Why there is no account. The texts go on after a colon, and hold no password and nothing about a person.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LdapError {
    /// No such person, a wrong password, or an account that is disabled. Callers must not learn which.
    #[error("the name or the password is wrong")]
    Unknown,
    /// The account is locked. Directories report this for any password, so only the audit trail may say so. The
    /// message is that of `Unknown`.
    #[error("the name or the password is wrong")]
    Locked,
    /// The directory answers, and the answer cannot be taken.
    #[error("the login is refused: {0}")]
    Refused(String),
    /// The directory or the configuration is at fault.
    #[error("the directory cannot be used: {0}")]
    Unusable(String),
}

pub(crate) fn unusable(why: impl ToString) -> LdapError {
    LdapError::Unusable(why.to_string())
}

pub(crate) fn not_connected(error: OutboundError) -> LdapError {
    unusable(format!("the connection fails ({error})"))
}

/// Words a failure of the library. A server's own text is left out, because it can name people.
pub(crate) fn broken(error: ldap3::LdapError) -> LdapError {
    unusable(match error {
        ldap3::LdapError::LdapResult { result } => {
            format!("it answers with result code {}{}", result.rc, meaning(result.rc))
        }
        ldap3::LdapError::Io { source } => return not_connected(OutboundError::of(&source)),
        ldap3::LdapError::DNSName { .. } => "its host is neither a name nor an IPv4 address".to_owned(),
        _ => "the connection breaks off".to_owned(),
    })
}

/// Source: RFC 4511, appendix A.
fn meaning(result_code: u32) -> &'static str {
    match result_code {
        1 => " (operations error; Active Directory returns it for a search without a bind account)",
        2 => " (protocol error)",
        3 => " (time limit exceeded)",
        7 => " (authentication method not supported)",
        8 => " (stronger authentication required)",
        10 => " (referral to another server)",
        11 => " (administrative limit exceeded)",
        13 => " (confidentiality required)",
        34 => " (invalid DN syntax)",
        48 => " (inappropriate authentication)",
        50 => " (insufficient access rights)",
        51 => " (busy)",
        52 => " (unavailable)",
        53 => " (unwilling to perform)",
        _ => "",
    }
}
