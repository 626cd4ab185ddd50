//! Classifies the errors of token endpoints. Source: RFC 6749, 5.2; OpenID Connect Core, 3.1.2.6. The codes that no
//! standard defines are vendors' own.

/// Maximum length of a server's error text.
const REPORTED_CHARS_MAX: usize = 300;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TokenErrorKind {
    /// The user must log in again, or may not.
    Grant,
    /// The client's id or secret is wrong.
    Client,
    /// Any other refusal. It does not prove that the grant is invalid.
    Other,
    /// The response is not one of a token endpoint.
    Malformed,
    /// The same request may succeed later.
    Unavailable,
}

/// Why a token endpoint gave no token. The texts are bounded, printable, and free of the request's secrets.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{cause}")]
pub struct TokenError {
    pub kind: TokenErrorKind,
    pub status: Option<u16>,
    /// The server's `error`; may be empty.
    pub code: String,
    /// Includes the server's description, which may name the user.
    pub cause: String,
}

impl TokenErrorKind {
    pub(super) fn of(status: u16, code: &str) -> Self {
        match (status, code) {
            (408 | 429 | 500.., _)
            | (_, "temporarily_unavailable" | "server_error" | "slow_down")
            | (_, "ratelimited" | "rate_limited" | "too_many_requests" | "request_timeout")
            | (_, "internal_error" | "fatal_error" | "service_unavailable") => Self::Unavailable,
            // Auth0 reports a wrong client secret as `access_denied` with status 401.
            (401, "access_denied" | "unauthorized")
            | (_, "invalid_client" | "invalid_client_id")
            | (_, "bad_client_secret" | "incorrect_client_credentials") => Self::Client,
            (_, "invalid_grant" | "access_denied" | "unauthorized")
            | (_, "interaction_required" | "consent_required" | "login_required")
            | (_, "account_selection_required" | "mfa_required")
            | (_, "bad_verification_code" | "bad_refresh_token")
            | (_, "invalid_refresh_token" | "token_revoked") => Self::Grant,
            (400 | 401, _) => Self::Other,
            (_, "") => Self::Malformed,
            _ => Self::Other,
        }
    }
}

impl TokenError {
    pub(super) fn without_response(kind: TokenErrorKind, cause: String) -> Self {
        Self { kind, status: None, code: String::new(), cause }
    }

    /// Whether the server may have missed the client secret where it was sent.
    pub(super) fn may_concern_client(&self) -> bool {
        let is_vague =
            self.status == Some(401) || matches!(&*self.code, "" | "invalid_request" | "unauthorized_client");
        self.kind == TokenErrorKind::Client || (self.kind == TokenErrorKind::Other && is_vague)
    }
}

/// Joins an OAuth error code and its description into one bounded line, in the characters that RFC 6749 allows there.
pub fn reported(error: &str, description: &str) -> String {
    let text = if description.is_empty() { error.to_owned() } else { format!("{error}: {description}") };
    let allowed = |c: char| match c {
        '"' => '\'',
        '\\' => '/',
        ' '..='~' => c,
        _ if c.is_whitespace() => ' ',
        _ => '?',
    };
    text.chars().take(REPORTED_CHARS_MAX).map(allowed).collect()
}
