//! Validation and event descriptions of an API key's token rule.

use crate::apply::json::Object;
use crate::apply::records::{sum, texts};
use crate::apply::validate::{Check, ensure, filled, is_on_loopback, list_of, url};
use crate::limits;
use crate::model::TokenRule;
use crate::state::State;

impl TokenRule {
    pub(super) fn size_bytes(&self) -> usize {
        let claims = self.claims.iter().flat_map(|(name, pattern)| [name.as_str(), pattern.as_str()]);
        sum([texts([&self.issuer, &self.audience, &self.jwks]), texts(claims)])
    }

    pub(super) fn describe(&self) -> Object {
        Object::new()
            .text("issuer", &self.issuer)
            .text("audience", &self.audience)
            .texts("claims", self.claims.iter().map(|(name, pattern)| format!("{name}={pattern}")))
            .flag("keys_are_given", !self.jwks.is_empty())
    }

    pub(super) fn check(&self, state: &State) -> Check {
        let supported = state.feature_level() >= limits::FEATURE_LEVEL_TOKENS;
        ensure(supported, "token", "needs feature level 10: run `ctl cluster upgrade finish`")?;
        if self.jwks.is_empty() || state.feature_level() < limits::FEATURE_LEVEL_PEOPLE {
            url("token.issuer", &self.issuer)?;
        } else {
            // Nothing is fetched, so it may be a SPIFFE trust domain or a service that signs its own tokens.
            filled("token.issuer", &self.issuer, limits::URL_BYTES_MAX)?;
        }
        let is_safe =
            !self.jwks.is_empty() || self.issuer.starts_with("https://") || is_on_loopback(&self.issuer);
        ensure(is_safe, "token.issuer", "is not an https address, so its keys must be given")?;
        filled("token.audience", &self.audience, limits::URL_BYTES_MAX)?;
        ensure(!self.claims.is_empty(), "token.claims", "is empty: every token of the issuer would do")?;
        list_of("token.claims", self.claims.len(), limits::TOKEN_CLAIMS_MAX)?;
        for (name, pattern) in &self.claims {
            filled("token.claims", name, limits::NAME_BYTES_MAX)?;
            let says_something = pattern.as_str().chars().any(|letter| letter != '*');
            ensure(says_something, "token.claims", "has a pattern that everything matches")?;
        }
        let fits = self.jwks.len() <= limits::ISSUER_KEYS_BYTES_MAX;
        ensure(fits, "token.jwks", "is too large: give the keys that sign such tokens alone")
    }
}
