//! The protocols and presets of identity providers.

use crate::model::{Provider, named};

named! {
    Protocol {
        OpenId = "oidc",
        OAuth = "oauth2",
        Saml = "saml",
        Ldap = "ldap",
        /// The gateway's own passwords and passkeys.
        Password = "password",
        /// No interactive login: callers present the issuer's access tokens.
        Tokens = "tokens",
    }
}

named! {
    /// A product with known defaults.
    Preset {
        Okta = "okta",
        Entra = "entra",
        Google = "google",
        Keycloak = "keycloak",
        Ping = "ping",
        GitHub = "github",
    }
}

use Protocol::{Ldap, OAuth, OpenId, Password, Saml, Tokens};

pub const GITHUB: &str = "https://github.com";
/// A placeholder in an issuer URL for the organization's id at the provider.
pub const PLACEHOLDER: &str = "{tenant}";

impl Provider {
    pub fn protocol(&self) -> Protocol {
        Protocol::parse(&self.r#type).unwrap_or(OpenId)
    }

    pub fn preset(&self) -> Option<Preset> {
        Preset::parse(&self.preset)
    }

    pub fn is_github(&self) -> bool {
        self.realm() == GITHUB
    }

    /// Whether the issuer still has the placeholder. Logins are disabled until it is replaced.
    pub fn is_unfinished(&self) -> bool {
        self.issuer.contains(PLACEHOLDER)
    }

    /// The namespace in which subjects are unique: the issuer, if there is one.
    pub fn realm(&self) -> String {
        match (self.protocol(), self.preset()) {
            (OpenId, _) if !self.issuer.is_empty() => self.issuer.clone(),
            (OpenId | OAuth, Some(Preset::GitHub)) => GITHUB.to_owned(),
            (OpenId, Some(Preset::Google)) => "https://accounts.google.com".to_owned(),
            (OpenId, _) => String::new(),
            (OAuth, _) if self.token_url == format!("{GITHUB}/login/oauth/access_token") => GITHUB.to_owned(),
            (OAuth, _) => format!("oauth2:{}", self.token_url),
            (Tokens, _) => format!("tokens:{}:{}", self.id, self.issuer),
            (Saml | Ldap | Password, _) => format!("{}:{}", self.r#type, self.id),
        }
    }
}
