//! A token as a caller presents it: reads it, verifies signature and times, and compares its claims with a key's rule.

use jsonwebtoken::{Algorithm, Header, Validation, decode, decode_header};
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Glob, Provider, TokenRule};
use only1mcp_domain::time::TimestampMs;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::error::ProviderError;
use crate::keys::KeySet;
use crate::person::{self, Person};

/// How far clocks may be apart. Units: seconds.
pub(crate) const LEEWAY_S: u64 = 60;
/// How long a logout token without `exp` is accepted. Units: seconds.
const LOGOUT_AGE_S_MAX: f64 = 300.0;

/// Why a token matches no key. Later variants indicate a closer match.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
pub enum TokenError {
    #[error("this tenant takes no tokens of that issuer")]
    Untrusted,
    #[error("the public keys of its issuer cannot be used: {0}")]
    NoKeys(String),
    #[error("no key of its issuer signed it")]
    InvalidSignature,
    #[error("it has no time of expiry")]
    MissingExpiry,
    #[error("it has expired")]
    Expired,
    #[error("it is not valid yet")]
    NotYetValid,
    #[error(
        "it is bound to a key (cnf), and only bearer tokens are supported: request one without DPoP or certificate binding"
    )]
    KeyBound,
    #[error("it is an identity assertion (ID-JAG): exchange it for an access token at the token endpoint")]
    Assertion,
    #[error("the login has ended")]
    LoginEnded,
    #[error("its audience is another one")]
    Audience,
    #[error("it is only for the virtual server {0}: get one for this address")]
    VirtualServer(String),
    #[error("its claim {0:?} is not as expected")]
    Claim(String),
    #[error("it has none of the scopes {0}")]
    Scope(String),
    #[error("its caller may not log in: {0}")]
    LoginDenied(String),
    #[error("no majority of the cluster answers")]
    Unavailable,
}

/// A token that is not verified yet.
pub struct Token<'t> {
    text: &'t str,
    header: Header,
    issuer: String,
    expires_at_s: Option<u64>,
}

#[derive(Deserialize)]
struct Issued {
    exp: Option<Value>,
    iss: Option<String>,
    sub: Option<Value>,
}

impl<'t> Token<'t> {
    /// Returns `None` for a text that is no signed token with an issuer.
    pub fn parse(text: &'t str) -> Option<Self> {
        if text.len() > limits::TOKEN_BYTES_MAX || text.split('.').count() != 3 {
            return None;
        }
        let header = decode_header(text).ok()?;
        let Issued { exp, iss, sub } = jsonwebtoken::dangerous::insecure_decode_claims(text).ok()?;
        // A SPIFFE token need not name an issuer: its trust domain represents that.
        let domain = sub.as_ref().and_then(|sub| sub.as_str()?.strip_prefix("spiffe://")?.split('/').next());
        let issuer = iss.or_else(|| domain.map(|domain| format!("spiffe://{domain}")))?;
        let expires_at_s = exp.and_then(|exp| exp.to_string().split('.').next()?.parse().ok());
        Some(Self { text, header, issuer, expires_at_s })
    }

    /// The expiry that the token claims to have. Units: seconds since the Unix epoch.
    pub fn expires_at_s(&self) -> Option<u64> {
        self.expires_at_s
    }

    /// The issuer that the token claims to have.
    pub fn issuer(&self) -> &String {
        &self.issuer
    }

    pub(crate) fn text(&self) -> &str {
        self.text
    }

    /// Whether the token says that it is of this type.
    pub(crate) fn is_of_type(&self, name: &str) -> bool {
        self.header.typ.as_deref().is_some_and(|own| own.eq_ignore_ascii_case(name))
    }

    /// Whether it is an ID-JAG. RFC 7515, 4.1.9, makes the two types equal.
    pub(crate) fn is_assertion(&self) -> bool {
        self.is_of_type("oauth-id-jag+jwt") || self.is_of_type("application/oauth-id-jag+jwt")
    }

    /// Like [`Token::verify_bearer`], but refuses a grant, which only its client may redeem.
    pub(crate) fn verify_access(&self, keys: &KeySet, now: TimestampMs) -> Result<TokenClaims, TokenError> {
        let claims = self.verify_bearer(keys, now)?;
        if self.is_assertion() { Err(TokenError::Assertion) } else { Ok(claims) }
    }

    pub(crate) fn key_id(&self) -> Option<&str> {
        self.header.kid.as_deref()
    }

    /// Verifies signature and times. Returns the claims.
    pub(crate) fn verify(&self, keys: &KeySet, now: TimestampMs) -> Result<TokenClaims, TokenError> {
        let claims = self.verify_signature(keys)?;
        claims.check_times(now)?;
        Ok(claims)
    }

    /// Like [`Token::verify`], for a token that is presented without proof of possession.
    /// Source: RFC 9449, 7.2; RFC 8705, 3.
    pub(crate) fn verify_bearer(&self, keys: &KeySet, now: TimestampMs) -> Result<TokenClaims, TokenError> {
        let claims = self.verify(keys, now)?;
        if claims.0.get("cnf").is_some_and(|key| !key.is_null()) {
            Err(TokenError::KeyBound)
        } else {
            Ok(claims)
        }
    }

    pub(crate) fn verify_signature(&self, keys: &KeySet) -> Result<TokenClaims, TokenError> {
        let algorithm = self.header.alg;
        if matches!(algorithm, Algorithm::HS256 | Algorithm::HS384 | Algorithm::HS512) {
            return Err(TokenError::InvalidSignature);
        }
        // The rest is checked below: times by this node's clock, the audience by the rule of each key.
        let mut signature = Validation::new(algorithm);
        signature.required_spec_claims.clear();
        (signature.validate_exp, signature.validate_aud) = (false, false);
        let verified = |key| decode::<Map<String, Value>>(self.text, key, &signature).ok();
        let token = keys
            .candidates(self.key_id(), algorithm)
            .find_map(verified)
            .ok_or(TokenError::InvalidSignature)?;
        Ok(TokenClaims(token.claims))
    }
}

/// The claims of a verified token.
pub(crate) struct TokenClaims(pub(crate) Map<String, Value>);

/// What a logout token ends.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum LoggedOut {
    /// All logins of the user.
    Subject(String),
    /// The logins that began in one session at the provider.
    Session(String),
}

impl TokenClaims {
    /// Some issuers send fractions, or numbers as text. Units: seconds since the Unix epoch.
    fn time(&self, name: &str) -> Option<f64> {
        let value = self.0.get(name)?;
        value.as_f64().or_else(|| value.as_str()?.parse().ok()).filter(|time| time.is_finite())
    }

    pub(crate) fn check_times(&self, now: TimestampMs) -> Result<(), TokenError> {
        let now = (now.0 / 1_000) as f64;
        let expires = self.time("exp").ok_or(TokenError::MissingExpiry)?;
        if now >= expires + LEEWAY_S as f64 {
            return Err(TokenError::Expired);
        }
        if self.time("nbf").is_some_and(|begins| now + (LEEWAY_S as f64) < begins) {
            return Err(TokenError::NotYetValid);
        }
        Ok(())
    }

    pub(crate) fn read<T: serde::de::DeserializeOwned>(self) -> Option<T> {
        serde_json::from_value(Value::Object(self.0)).ok()
    }

    pub(crate) fn text(&self, name: &str) -> Option<String> {
        self.0.get(name).and_then(Value::as_str).map(str::to_owned)
    }

    /// Returns the outermost actor, or else the OAuth client. Nested actors are only history.
    /// Source: RFC 8693, 4.1 and 4.3. Okta calls the client `cid`, and Entra ID `azp` or `appid`.
    pub(crate) fn agent(&self) -> Option<AgentId> {
        let name = |value: Option<&Value>| person::texts(value).into_iter().next();
        let name = match self.0.get("act").filter(|actor| !actor.is_null()) {
            Some(actor) => [actor.get("sub"), actor.get("client_id"), Some(actor)]
                .into_iter()
                .find_map(name)
                .unwrap_or_else(|| "unidentified".to_owned()),
            None => {
                ["client_id", "azp", "cid", "appid"].into_iter().find_map(|claim| name(self.0.get(claim)))?
            }
        };
        Some(AgentId::named(&name))
    }

    /// Whether the token is still valid at that time, by its own claims.
    pub(crate) fn lasts_beyond(&self, then: TimestampMs) -> bool {
        self.time("exp").is_none_or(|expires| expires > (then.0 / 1_000) as f64)
    }

    /// Whether the claim is this text, or lists it.
    pub(crate) fn names(&self, name: &str, wanted: &str) -> bool {
        match self.0.get(name) {
            Some(Value::Array(several)) => several.iter().any(|one| one == wanted),
            one => one.is_some_and(|one| one == wanted),
        }
    }

    /// Amazon Cognito's access tokens have no audience, and name their client instead.
    pub(crate) fn is_access_token_for(&self, audience: &str) -> bool {
        let is_cognito = !self.0.contains_key("aud") && self.names("token_use", "access");
        self.names(if is_cognito { "client_id" } else { "aud" }, audience)
    }

    pub(crate) fn person(&self, provider: &Provider) -> Result<Person, ProviderError> {
        let issued_at = self.time("iat").or_else(|| self.time("nbf")).and_then(|seconds| {
            let since_epoch = std::time::Duration::try_from_secs_f64(seconds).ok()?;
            u64::try_from(since_epoch.as_millis()).ok().map(TimestampMs)
        });
        Ok(Person { issued_at, ..person::read(provider, &self.0)? })
    }

    /// Checks the claims of a logout token for this client.
    pub(crate) fn logged_out(mut self, client_id: &str, now: TimestampMs) -> Result<LoggedOut, TokenError> {
        const EVENT: &str = "http://schemas.openid.net/event/backchannel-logout";
        // The first edition of the standard had no `exp`, and older Keycloak sends none.
        if let Some(issued) = self.time("iat") {
            self.0.entry("exp").or_insert((issued + LOGOUT_AGE_S_MAX).into());
        }
        self.check_times(now)?;
        if !self.names("aud", client_id) {
            return Err(TokenError::Audience);
        }
        // An ID token has a nonce, and must not pass for this.
        let is_logout = self.0.get("events").is_some_and(|events| events.get(EVENT).is_some());
        if !is_logout || self.0.contains_key("nonce") {
            return Err(TokenError::Claim("events".to_owned()));
        }
        let ended =
            self.text("sub").map(LoggedOut::Subject).or_else(|| self.text("sid").map(LoggedOut::Session));
        ended.ok_or_else(|| TokenError::Claim("sub".to_owned()))
    }

    /// Checks that the claims satisfy `rule`.
    pub(crate) fn meet(&self, rule: &TokenRule) -> Result<(), TokenError> {
        let has = |name: &str, fits: &dyn Fn(&str) -> bool| match self.0.get(name) {
            Some(Value::Array(several)) => several.iter().any(|one| says(one, fits)),
            Some(one) => says(one, fits),
            None => false,
        };
        if !has("aud", &|audience| audience == rule.audience) && !self.is_access_token_for(&rule.audience) {
            return Err(TokenError::Audience);
        }
        let missing = |(name, pattern): &(&String, &Glob)| !has(name, &|text| pattern.matches(text));
        match rule.claims.iter().find(missing) {
            Some((name, _)) => Err(TokenError::Claim(name.clone())),
            None => Ok(()),
        }
    }
}

/// Whether a claim is a single matching value.
fn says(value: &Value, fits: &dyn Fn(&str) -> bool) -> bool {
    match value {
        Value::String(text) => fits(text),
        Value::Bool(_) | Value::Number(_) => fits(&value.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => false,
    }
}
