//! The gateway as a provider knows it.

use saml_rs::binding::xml_escape;
use url::Url;

use crate::cipher::advertised_algorithms;
use crate::error::{SamlError, unusable};
use crate::key::ServiceKey;

pub(crate) const REDIRECT: &str = "urn:oasis:names:tc:SAML:2.0:bindings:HTTP-Redirect";
pub(crate) const POST: &str = "urn:oasis:names:tc:SAML:2.0:bindings:HTTP-POST";
/// Source: SAML 2.0 Core, section 8.3.6.
const NAME_BYTES_MAX: usize = 1024;

/// The service provider.
#[derive(Debug, Clone, Copy)]
pub struct Service<'a> {
    /// The audience of assertions.
    pub entity_id: &'a str,
    /// Where browsers post responses.
    pub consumer_url: &'a str,
    /// Decrypts assertions and signs requests.
    pub key: Option<&'a ServiceKey>,
}

impl Service<'_> {
    /// The document that an administrator gives to the provider. Without a key, providers do not encrypt.
    pub fn metadata(&self) -> Result<String, SamlError> {
        self.check()?;
        let (id, consumer) = (xml_escape(self.entity_id), xml_escape(self.consumer_url));
        let keys = self.key.map(key_descriptors).unwrap_or_default();
        Ok(format!(
            r#"<EntityDescriptor xmlns="urn:oasis:names:tc:SAML:2.0:metadata" entityID="{id}">
  <SPSSODescriptor protocolSupportEnumeration="urn:oasis:names:tc:SAML:2.0:protocol"
      AuthnRequestsSigned="false" WantAssertionsSigned="true">{keys}
    <NameIDFormat>urn:oasis:names:tc:SAML:2.0:nameid-format:persistent</NameIDFormat>
    <AssertionConsumerService index="0" Binding="{POST}" Location="{consumer}"/>
  </SPSSODescriptor>
</EntityDescriptor>
"#
        ))
    }

    pub(crate) fn check(&self) -> Result<(), SamlError> {
        if !is_name(self.entity_id) {
            return Err(unusable(format!(
                "the service's entity id is not a line of 1 to {NAME_BYTES_MAX} bytes"
            )));
        }
        web_address(self.consumer_url)
            .map(drop)
            .ok_or_else(|| unusable("the consumer's address is not a web address"))
    }
}

fn key_descriptors(key: &ServiceKey) -> String {
    let info = key.certificate.key_info();
    let method = |algorithm| format!("\n      <EncryptionMethod Algorithm=\"{algorithm}\"/>");
    let methods: String = advertised_algorithms().map(method).collect();
    format!(
        r#"
    <KeyDescriptor use="signing">{info}</KeyDescriptor>
    <KeyDescriptor use="encryption">{info}{methods}
    </KeyDescriptor>"#
    )
}

pub(crate) fn is_name(text: &str) -> bool {
    !text.trim().is_empty() && text.len() <= NAME_BYTES_MAX && !text.contains(char::is_control)
}

pub(crate) fn web_address(text: &str) -> Option<Url> {
    Url::parse(text).ok().filter(|url| is_name(text) && matches!(url.scheme(), "https" | "http"))
}
