//! A person's login at the upstream. Its tokens are numbers, which each renewal counts up.

use std::cell::Cell;

use only1mcp_gateway::ports::{NoToken, TokenRequest};

pub const LINK: &str = "https://gateway.test/login";
/// The first token of the login that replaces a revoked one.
pub const SECOND_LOGIN: u32 = 1_000;

thread_local! {
    /// `None` once the gateway has ended the login. A case runs on one thread.
    static TOKEN: Cell<Option<u32>> = const { Cell::new(None) };
}

pub fn log_in(token: u32) {
    TOKEN.set(Some(token));
}

/// Renews a rejected token, and ends the login if the renewed one is rejected too.
pub fn token(request: TokenRequest) -> Result<Option<String>, NoToken> {
    let current = || TOKEN.get().map(|number| format!("login-token-{number}"));
    if let Some(challenge) = request.challenge.filter(|challenge| challenge.token == current()) {
        TOKEN.set(TOKEN.get().filter(|_| !challenge.is_repeated).map(|number| number + 1));
    }
    current().map(Some).ok_or_else(|| NoToken::LogIn(LINK.to_owned()))
}

/// Ends the login at the first rejection.
pub fn token_without_refresh(mut request: TokenRequest) -> Result<Option<String>, NoToken> {
    request.challenge.iter_mut().for_each(|challenge| challenge.is_repeated = true);
    token(request)
}

pub fn number_of(authorization: &str) -> Option<u32> {
    authorization.strip_prefix("Bearer login-token-")?.parse().ok()
}
