//! Writes the request for a login. The library's would have an id of its own and the time of the system's clock.
//! Source: "Bindings for SAML 2.0", sections 3.4 and 3.5.

use aws_lc_rs::digest;
use bergshamra::c14n::{C14nMode, canonicalize};
use bergshamra::core::algorithm::{EXC_C14N, RSA_SHA256, SHA256};
use saml_rs::binding::{base64_encode, deflate_raw_encode, xml_escape};
use saml_rs::constants::transform_algorithm::ENVELOPED_SIGNATURE;
use url::form_urlencoded::Serializer;

use crate::error::{SamlError, unusable};
use crate::key::ServiceKey;
use crate::namespaces::{ASSERTION, DSIG, PROTOCOL};
use crate::provider::IdentityProvider;
use crate::service::{POST, Service};
use crate::time::instant;

const ID_BYTES_MAX: usize = 256;
/// Providers need to carry only 80. Source: "Bindings for SAML 2.0", section 3.4.3.
const RELAY_STATE_BYTES_MAX: usize = 2048;

/// How a browser takes a request to the provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LoginRequest {
    /// It is redirected to this URL.
    Redirect(String),
    /// It posts these form fields to `action`. Nothing is escaped for HTML yet.
    Post { action: String, fields: Vec<(&'static str, String)> },
}

impl IdentityProvider {
    /// Builds a request, signed if the provider's metadata asks for that and the service has a key. It asks for no
    /// format of names and no way to log in: the provider's settings decide.
    /// Shape: `request_id` has letters, digits and `_-.`, and begins with a letter or `_`.
    pub fn login_request(
        &self,
        service: &Service<'_>,
        request_id: &str,
        relay_state: &str,
        now_ms: u64,
    ) -> Result<LoginRequest, SamlError> {
        service.check()?;
        check_id(request_id)?;
        if relay_state.len() > RELAY_STATE_BYTES_MAX {
            return Err(unusable(format!("the relay state is longer than {RELAY_STATE_BYTES_MAX} bytes")));
        }
        // An embedded signature goes between these two parts.
        let head = format!(
            "<samlp:AuthnRequest xmlns:samlp=\"{PROTOCOL}\" xmlns:saml=\"{ASSERTION}\" ID=\"{request_id}\" \
             Version=\"2.0\" IssueInstant=\"{:.0}\" Destination=\"{}\" ProtocolBinding=\"{POST}\" \
             AssertionConsumerServiceURL=\"{}\"><saml:Issuer>{}</saml:Issuer>",
            instant(now_ms)?,
            xml_escape(&self.destination),
            xml_escape(service.consumer_url),
            xml_escape(service.entity_id),
        );
        let tail = "<samlp:NameIDPolicy AllowCreate=\"true\"/></samlp:AuthnRequest>";
        let unsigned = format!("{head}{tail}");
        let key = service.key.filter(|_| self.wants_signed_requests);
        let fields = |request: &[u8]| {
            let relay_state = (!relay_state.is_empty()).then(|| ("RelayState", relay_state.to_owned()));
            [("SAMLRequest", base64_encode(request))].into_iter().chain(relay_state).collect()
        };
        if self.binding != POST {
            return self.redirect(fields(&deflate_raw_encode(unsigned.as_bytes()).map_err(unusable)?), key);
        }
        let signature = key.map(|key| embedded_signature(&unsigned, request_id, key)).transpose()?;
        let request = format!("{head}{}{tail}", signature.unwrap_or_default());
        Ok(LoginRequest::Post { action: self.sign_on.to_string(), fields: fields(request.as_bytes()) })
    }

    /// The signature covers the encoded SAML parameters, and not a query that the endpoint already has.
    fn redirect(
        &self,
        mut fields: Vec<(&str, String)>,
        key: Option<&ServiceKey>,
    ) -> Result<LoginRequest, SamlError> {
        if let Some(key) = key {
            fields.push(("SigAlg", RSA_SHA256.to_owned()));
            let signed = Serializer::new(String::new()).extend_pairs(&fields).finish();
            fields.push(("Signature", base64_encode(&key.sign(signed.as_bytes())?)));
        }
        let mut url = self.sign_on.clone();
        url.query_pairs_mut().extend_pairs(&fields);
        Ok(LoginRequest::Redirect(url.into()))
    }
}

fn embedded_signature(request: &str, request_id: &str, key: &ServiceKey) -> Result<String, SamlError> {
    let canonical = |xml: &str| canonicalize::<&str>(xml, C14nMode::Exclusive, None, &[]).map_err(unusable);
    let digest = base64_encode(digest::digest(&digest::SHA256, &canonical(request)?).as_ref());
    let signed_info = format!(
        "<SignedInfo xmlns=\"{DSIG}\"><CanonicalizationMethod Algorithm=\"{EXC_C14N}\"/>\
         <SignatureMethod Algorithm=\"{RSA_SHA256}\"/><Reference URI=\"#{request_id}\"><Transforms>\
         <Transform Algorithm=\"{ENVELOPED_SIGNATURE}\"/><Transform Algorithm=\"{EXC_C14N}\"/></Transforms>\
         <DigestMethod Algorithm=\"{SHA256}\"/><DigestValue>{digest}</DigestValue></Reference></SignedInfo>"
    );
    Ok(format!(
        "<Signature xmlns=\"{DSIG}\">{signed_info}<SignatureValue>{}</SignatureValue>{}</Signature>",
        base64_encode(&key.sign(&canonical(&signed_info)?)?),
        key.certificate.key_info(),
    ))
}

pub(crate) fn check_id(id: &str) -> Result<(), SamlError> {
    let fits = id.len() <= ID_BYTES_MAX
        && id.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
        && id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte));
    fits.then_some(())
        .ok_or_else(|| unusable("the request's id is not an XML name that begins with a letter or `_`"))
}
