//! Writes the request for a login. The library's would have an id of its own and the time of the system's clock.

use saml_rs::binding::{base64_encode, deflate_raw_encode, xml_escape};

use crate::error::{SamlError, unusable};
use crate::provider::{IdentityProvider, instant};
use crate::service::{POST, Service};

const ID_BYTES_MAX: usize = 256;
/// Providers need to carry only 80. Source: "Bindings for SAML 2.0", section 3.4.3.
const RELAY_STATE_BYTES_MAX: usize = 2048;

impl IdentityProvider {
    /// Where to send a browser. It asks for no format of names and no way to log in: the provider's settings decide.
    /// Shape: `request_id` has letters, digits and `_-.`, and begins with a letter or `_`.
    pub fn login_address(
        &self,
        service: &Service<'_>,
        request_id: &str,
        relay_state: &str,
        now_ms: u64,
    ) -> Result<String, SamlError> {
        service.check()?;
        check_id(request_id)?;
        if relay_state.len() > RELAY_STATE_BYTES_MAX {
            return Err(unusable(format!("the relay state is longer than {RELAY_STATE_BYTES_MAX} bytes")));
        }
        let request = format!(
            "<samlp:AuthnRequest xmlns:samlp=\"urn:oasis:names:tc:SAML:2.0:protocol\" \
             xmlns:saml=\"urn:oasis:names:tc:SAML:2.0:assertion\" ID=\"{request_id}\" Version=\"2.0\" \
             IssueInstant=\"{:.0}\" Destination=\"{}\" ProtocolBinding=\"{POST}\" \
             AssertionConsumerServiceURL=\"{}\"><saml:Issuer>{}</saml:Issuer>\
             <samlp:NameIDPolicy AllowCreate=\"true\"/></samlp:AuthnRequest>",
            instant(now_ms)?,
            xml_escape(&self.destination),
            xml_escape(service.consumer_url),
            xml_escape(service.entity_id),
        );
        let packed = base64_encode(&deflate_raw_encode(request.as_bytes()).map_err(unusable)?);
        let mut address = self.sign_on.clone();
        address.query_pairs_mut().append_pair("SAMLRequest", &packed);
        if !relay_state.is_empty() {
            address.query_pairs_mut().append_pair("RelayState", relay_state);
        }
        Ok(address.into())
    }
}

pub(crate) fn check_id(id: &str) -> Result<(), SamlError> {
    let fits = id.len() <= ID_BYTES_MAX
        && id.starts_with(|first: char| first.is_ascii_alphabetic() || first == '_')
        && id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte));
    fits.then_some(())
        .ok_or_else(|| unusable("the request's id is not an XML name that begins with a letter or `_`"))
}
