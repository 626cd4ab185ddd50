//! Validation and event descriptions of an API key's token rule.

use only1mcp_domain::limits;
use only1mcp_domain::model::{TokenRule, is_on_loopback};
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::validate::{Check, ensure, filled, list_of, url};

pub(super) fn describe_token_rule(rule: &TokenRule) -> Object {
    Object::new()
        .text("issuer", &rule.issuer)
        .text("audience", &rule.audience)
        .texts("claims", rule.claims.iter().map(|(name, pattern)| format!("{name}={pattern}")))
        .flag("keys_are_given", !rule.jwks.is_empty())
}

pub(super) fn check_token_rule(rule: &TokenRule, state: &State) -> Check {
    let supported = state.feature_level() >= limits::release_17::TOKENS;
    ensure(supported, "token", "needs feature level 10: run `ctl cluster upgrade finish`")?;
    if rule.jwks.is_empty() || state.feature_level() < limits::release_17::PEOPLE {
        url("token.issuer", &rule.issuer)?;
    } else {
        // Nothing is fetched, so it may be a SPIFFE trust domain or a service that signs its own tokens.
        filled("token.issuer", &rule.issuer, limits::URL_BYTES_MAX)?;
    }
    let is_safe =
        !rule.jwks.is_empty() || rule.issuer.starts_with("https://") || is_on_loopback(&rule.issuer);
    ensure(is_safe, "token.issuer", "is not an https address, so its keys must be given")?;
    filled("token.audience", &rule.audience, limits::URL_BYTES_MAX)?;
    ensure(!rule.claims.is_empty(), "token.claims", "is empty: every token of the issuer would do")?;
    list_of("token.claims", rule.claims.len(), limits::TOKEN_CLAIMS_MAX)?;
    for (name, pattern) in &rule.claims {
        filled("token.claims", name, limits::NAME_BYTES_MAX)?;
        let says_something = pattern.as_str().chars().any(|letter| letter != '*');
        ensure(says_something, "token.claims", "has a pattern that everything matches")?;
    }
    let fits = rule.jwks.len() <= limits::ISSUER_KEYS_BYTES_MAX;
    ensure(fits, "token.jwks", "is too large: give the keys that sign such tokens alone")
}
