//! Decides whether what a browser posted logs somebody in.

use crate::conditions::{Expected, SKEW_MS, TIME, parse_time};
use crate::envelope::Envelope;
use crate::error::{SamlError, refused, require};
use crate::{Assertion, IdentityProvider, Service, request};

/// How long after its `IssueInstant` an unsolicited assertion is accepted, clock skew included.
pub const UNSOLICITED_AGE_MS_MAX: u64 = 300_000;

/// A verified assertion of an IdP-initiated login.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unsolicited {
    pub assertion: Assertion,
    /// The signed assertion ID, of at most 1,024 bytes. The caller must accept it only once.
    pub id: String,
    /// From this time on the assertion is refused, so its ID can be forgotten.
    pub expires_ms: u64,
}

impl IdentityProvider {
    /// Checks signature, issuer, audience, recipient, times, and that signed content names `request_id`.
    /// The same response passes again: the caller lets each request be answered once.
    pub fn verify(
        &self,
        service: &Service<'_>,
        response_base64: &str,
        request_id: &str,
        now_ms: u64,
    ) -> Result<Assertion, SamlError> {
        request::check_id(request_id)?;
        let envelope = self.open(service, response_base64, Some(request_id), now_ms)?;
        Assertion::read(envelope.assertion, service.key)
    }

    /// Like [`Self::verify`], for a recent response that answers no request. Nothing binds it to a browser.
    pub fn verify_unsolicited(
        &self,
        service: &Service<'_>,
        response_base64: &str,
        now_ms: u64,
    ) -> Result<Unsolicited, SamlError> {
        let Envelope { assertion, .. } = self.open(service, response_base64, None, now_ms)?;
        let issued_ms = parse_time(assertion.attr("IssueInstant").unwrap_or_default())?;
        require(issued_ms - SKEW_MS <= i128::from(now_ms), TIME)?;
        let expires_ms = u64::try_from(issued_ms + i128::from(UNSOLICITED_AGE_MS_MAX))
            .ok()
            .filter(|expires_ms| now_ms < *expires_ms)
            .ok_or_else(|| refused(TIME))?;
        let id = assertion.attr("ID").unwrap_or_default().to_owned();
        Ok(Unsolicited { assertion: Assertion::read(assertion, service.key)?, id, expires_ms })
    }

    fn open(
        &self,
        service: &Service<'_>,
        response_base64: &str,
        request_id: Option<&str>,
        now_ms: u64,
    ) -> Result<Envelope, SamlError> {
        service.check()?;
        let envelope = Envelope::open(response_base64, &self.certificates, service.key)?;
        Expected { issuer: self.entity_id(), service, request_id, now_ms }.check(&envelope)?;
        Ok(envelope)
    }
}
