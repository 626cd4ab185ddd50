//! Decides whether what a browser posted is the provider's answer to our request.

use std::time::{Duration, UNIX_EPOCH};

use saml_rs::binding::base64_encode;
use saml_rs::{
    AcsEndpoint, BrowserInput, ClockSkew, FormField, MessageId, PendingAuthnRequest, RelayStateParam,
    ReplayPolicy, SamlValidationContext, SsoResponse, SsoResponseBinding,
};

use crate::error::{MALFORMED, SamlError, WRAPPED, refused, unusable, worded};
use crate::{Assertion, IdentityProvider, Service, request, shape, xml};

/// The longest response, in base64.
pub const RESPONSE_BYTES_MAX: usize = 256 << 10;
/// How far the provider's clock may be off, either way.
const SKEW_MS: i64 = 120_000;

impl IdentityProvider {
    /// Checks signature, issuer, audience, recipient, times, and that the signed assertion itself names `request_id`.
    /// The same response passes again: the caller lets each request be answered once.
    pub fn verify(
        &self,
        service: &Service<'_>,
        response_base64: &str,
        request_id: &str,
        now_ms: u64,
    ) -> Result<Assertion, SamlError> {
        service.check()?;
        request::check_id(request_id)?;
        if response_base64.len() > RESPONSE_BYTES_MAX {
            return Err(refused(format!("the response is longer than {RESPONSE_BYTES_MAX} bytes")));
        }
        let text = xml::decoded(response_base64).and_then(|bytes| String::from_utf8(bytes).ok());
        let text = xml::bare(text.as_deref().ok_or_else(|| refused(MALFORMED))?);
        let root = xml::parse(text).map_err(worded)?;
        shape::check(text, &root)?;

        let pending = self.pending(service, request_id).map_err(unusable)?;
        let posted = BrowserInput::<SsoResponse>::post(vec![FormField::new(
            "SAMLResponse",
            base64_encode(text.as_bytes()),
        )]);
        let now = UNIX_EPOCH + Duration::from_millis(now_ms);
        let context = SamlValidationContext::new(now, ReplayPolicy::DisabledForCompatibility)
            .with_clock_skew(ClockSkew::from_millis(-SKEW_MS, SKEW_MS));
        let verifier = service.verifier().map_err(unusable)?;
        let session = verifier.finish_sso(&self.descriptor, &pending, posted, context).map_err(worded)?;
        // These are the signatures over the root or this very element, and not only over something with its id.
        let is_covered = !session.verified_xml_signatures().is_empty();
        match xml::at(&root, &["Assertion"]).as_slice() {
            [assertion] if is_covered => Assertion::read(assertion),
            _ => Err(refused(WRAPPED)),
        }
    }

    fn pending(
        &self,
        service: &Service<'_>,
        request_id: &str,
    ) -> Result<PendingAuthnRequest, saml_rs::SamlError> {
        PendingAuthnRequest::try_new(
            MessageId::try_new(request_id)?,
            RelayStateParam::try_from_option(None::<String>)?,
            AcsEndpoint::post(service.consumer_url)?,
            SsoResponseBinding::Post,
            self.descriptor.entity_id().clone(),
        )
    }
}
