//! Predicts from the metadata and the configuration whether logins will work.

use jiff::Timestamp;
use url::{Host, Url};

use crate::certificate::Certificate;
use crate::time::instant;
use crate::{IdentityProvider, Service};

/// What an administrator should look at, each in a sentence.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Problems {
    /// Logins are expected to fail.
    pub errors: Vec<String>,
    /// Logins work.
    pub warnings: Vec<String>,
}

impl IdentityProvider {
    /// Checks this provider together with the service that uses it.
    pub fn problems(&self, service: &Service<'_>, now_ms: u64) -> Problems {
        Problems { errors: self.errors(service), warnings: self.warnings(service, now_ms) }
    }

    fn errors(&self, service: &Service<'_>) -> Vec<String> {
        let mut found: Vec<String> = service.check().err().iter().map(ToString::to_string).collect();
        if self.lacks_request_key(service) && !self.is_keycloak() {
            found.push("its metadata requires signed requests, and no service key is configured".to_owned());
        }
        if self.certificates.iter().all(|certificate| certificate.verification_key().is_none()) {
            found.push("none of its signing certificates can be used to verify a signature".to_owned());
        }
        found
    }

    fn lacks_request_key(&self, service: &Service<'_>) -> bool {
        self.wants_signed_requests && service.key.is_none()
    }

    /// Keycloak's metadata always asks for signed requests, but each client has its own setting.
    fn is_keycloak(&self) -> bool {
        self.sign_on.path().contains("/realms/") && self.sign_on.path().ends_with("/protocol/saml")
    }

    /// Dates never make `verify` refuse: a certificate only carries a key here.
    fn warnings(&self, service: &Service<'_>, now_ms: u64) -> Vec<String> {
        let now = instant(now_ms).unwrap_or(Timestamp::MAX);
        let mut found = Vec::new();
        let signing = self.certificates.iter().map(|certificate| ("a signing certificate", certificate));
        let own = service.key.map(|key| ("the service key's certificate", &key.certificate));
        for (name, Certificate { from, until, .. }) in signing.chain(own) {
            if now > *until {
                found.push(format!("{name} expired at {until}"));
            } else if now < *from {
                found.push(format!("{name} is not valid before {from}"));
            }
        }
        if let Some(until) = self.valid_until.filter(|until| now >= *until) {
            found.push(format!("its metadata was valid until {until}"));
        }
        if self.lacks_request_key(service) && self.is_keycloak() {
            found.push(
                "no service key is configured: turn off \"Client signature required\" in Keycloak's client"
                    .to_owned(),
            );
        }
        if self.sign_on.scheme() != "https" && !is_loopback(&self.sign_on) {
            found.push("its sign-on address is not https, so passwords travel in the clear".to_owned());
        }
        found
    }
}

fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        host => host == Some(Host::Domain("localhost")),
    }
}
