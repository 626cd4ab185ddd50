//! Takes from a provider's metadata what a login needs. The document is trusted for where it came from: a signature on
//! it is not looked at.

use jiff::Timestamp;
use saml_rs::binding::xml_escape;
use url::Url;

use crate::certificate::Certificate;
use crate::error::{SamlError, unusable};
use crate::namespaces::PROTOCOL;
use crate::service::{POST, REDIRECT, is_name, web_address};
use crate::time;
use crate::xml::{self, Node, at};

/// Each is tried on an invalid response.
const CERTIFICATES_MAX: usize = 16;

/// A company's provider, as its metadata describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IdentityProvider {
    entity_id: String,
    /// `REDIRECT` or `POST`.
    pub(crate) binding: &'static str,
    /// As the metadata spells it, for providers that compare `Destination` by the letter.
    pub(crate) destination: String,
    pub(crate) sign_on: Url,
    pub(crate) certificates: Vec<Certificate>,
    pub(crate) valid_until: Option<Timestamp>,
    pub(crate) wants_signed_requests: bool,
}

/// Returns metadata with only what a login needs. It parses to the same provider, and reduces to itself.
pub fn reduce_metadata(metadata_xml: &str) -> Result<String, SamlError> {
    let IdentityProvider {
        entity_id,
        binding,
        destination,
        sign_on: _,
        certificates,
        valid_until,
        wants_signed_requests,
    } = IdentityProvider::parse(metadata_xml)?;
    let valid_until = valid_until.map(|until| format!(" validUntil=\"{until}\"")).unwrap_or_default();
    let key = |certificate: &Certificate| {
        format!("<KeyDescriptor use=\"signing\">{}</KeyDescriptor>", certificate.key_info())
    };
    Ok(format!(
        "<EntityDescriptor xmlns=\"urn:oasis:names:tc:SAML:2.0:metadata\" entityID=\"{}\"{valid_until}>\
         <IDPSSODescriptor protocolSupportEnumeration=\"{PROTOCOL}\" \
         WantAuthnRequestsSigned=\"{wants_signed_requests}\">\
         {}<SingleSignOnService Binding=\"{binding}\" Location=\"{}\"/></IDPSSODescriptor></EntityDescriptor>",
        xml_escape(&entity_id),
        certificates.iter().map(key).collect::<String>(),
        xml_escape(&destination),
    ))
}

impl IdentityProvider {
    /// Reads metadata of at most 1 MiB that describes one identity provider, whatever else it describes.
    pub fn parse(metadata_xml: &str) -> Result<Self, SamlError> {
        let root = xml::parse(xml::bare(metadata_xml))
            .map_err(|error| unusable(format!("its metadata cannot be read ({error})")))?;
        let (entity, role) = only_provider(&root)?;
        let id = entity
            .attr("entityID")
            .filter(|id| is_name(id))
            .ok_or_else(|| unusable("its metadata has no entity id"))?;
        let (binding, destination, sign_on) = sign_on(role)?;
        Ok(Self {
            entity_id: id.to_owned(),
            binding,
            destination: destination.to_owned(),
            sign_on,
            certificates: certificates(role)?,
            valid_until: [&root, entity, role]
                .iter()
                .filter_map(|node| time::parse_ms(node.attr("validUntil")?)?.try_into().ok())
                .filter_map(|ms| Timestamp::from_millisecond(ms).ok())
                .min(),
            wants_signed_requests: matches!(
                role.attr("WantAuthnRequestsSigned").map(str::trim),
                Some("true" | "1")
            ),
        })
    }

    /// The issuer of its assertions.
    pub fn entity_id(&self) -> &str {
        &self.entity_id
    }
}

/// Returns the entity and its role as a provider.
fn only_provider(root: &Node) -> Result<(&Node, &Node), SamlError> {
    let mut found: Vec<_> = xml::anywhere(root, "EntityDescriptor")
        .into_iter()
        .flat_map(|entity| at(entity, &["IDPSSODescriptor"]).into_iter().map(move |role| (entity, role)))
        .collect();
    if found.len() > 1 {
        // SAML 1.1 can have a role of its own.
        found.retain(|(_, role)| {
            role.attr("protocolSupportEnumeration").is_none_or(|all| all.contains(PROTOCOL))
        });
    }
    match found.as_slice() {
        [only] => Ok(*only),
        [] => Err(unusable("its metadata describes no identity provider")),
        _ => Err(unusable("its metadata describes several identity providers")),
    }
}

/// Returns binding, location and parsed location of the first usable endpoint. A redirect is preferred to a form.
fn sign_on(role: &Node) -> Result<(&'static str, &str, Url), SamlError> {
    let mut endpoints = Vec::new();
    for binding in [REDIRECT, POST] {
        let services = at(role, &["SingleSignOnService"]).into_iter();
        let matching = services.filter(|service| service.attr("Binding").map(str::trim) == Some(binding));
        endpoints.extend(matching.filter_map(|service| Some((binding, service.attr("Location")?.trim()))));
    }
    if endpoints.is_empty() {
        return Err(unusable(
            "its metadata has no sign-on address with the binding HTTP-Redirect or HTTP-POST",
        ));
    }
    endpoints
        .into_iter()
        .find_map(|(binding, location)| Some((binding, location, web_address(location)?)))
        .ok_or_else(|| unusable("its sign-on address is not a web address"))
}

/// The certificates whose keys may sign assertions. A key without `use` is for everything.
fn certificates(role: &Node) -> Result<Vec<Certificate>, SamlError> {
    let found: Vec<Certificate> = at(role, &["KeyDescriptor"])
        .into_iter()
        .filter(|key| matches!(key.attr("use"), None | Some("signing")))
        // What follows the first is the chain of its authorities.
        .filter_map(|key| xml::decoded(&at(key, &["KeyInfo", "X509Data", "X509Certificate"]).first()?.text))
        .filter_map(|der| Certificate::parse(&der))
        .collect();
    match found.len() {
        0 => Err(unusable(
            "its metadata has no signing certificate with an RSA key of 2048 bits or more, or an ECDSA key on P-256, \
             P-384 or P-521",
        )),
        1..=CERTIFICATES_MAX => Ok(found),
        _ => Err(unusable(format!("its metadata has more than {CERTIFICATES_MAX} signing certificates"))),
    }
}
