//! Takes from a provider's metadata what a login needs. The document is trusted for where it came from: a signature on
//! it is not looked at.

use jiff::Timestamp;
use saml_rs::binding::{base64_encode, xml_escape};
use saml_rs::{EntityId, IdpDescriptor, MetadataTrustPolicy};
use url::{Host, Url};
use x509_parser::public_key::PublicKey;

use crate::error::{SamlError, unusable};
use crate::service::{is_name, web_address};
use crate::xml::{self, Node, at};

const REDIRECT: &str = "urn:oasis:names:tc:SAML:2.0:bindings:HTTP-Redirect";
/// Each is tried on every response.
const CERTIFICATES_MAX: usize = 16;
const MODULUS_BYTES_MIN: usize = 2048 / 8;

/// A company's provider, as its metadata describes it.
#[derive(Debug, Clone)]
pub struct IdentityProvider {
    pub(crate) descriptor: IdpDescriptor,
    /// As the metadata spells it, for providers that compare `Destination` by the letter.
    pub(crate) destination: String,
    pub(crate) sign_on: Url,
    certificates: Vec<Certificate>,
    valid_until: Option<Timestamp>,
    wants_signed_requests: bool,
}

#[derive(Debug, Clone)]
struct Certificate {
    der: Vec<u8>,
    from: Timestamp,
    until: Timestamp,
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
        let destination = at(role, &["SingleSignOnService"])
            .into_iter()
            .find(|service| service.attr("Binding") == Some(REDIRECT))
            .and_then(|service| service.attr("Location"))
            .ok_or_else(|| unusable("its metadata has no sign-on address with the binding HTTP-Redirect"))?;
        let certificates = certificates(role)?;
        Ok(Self {
            sign_on: web_address(destination)
                .ok_or_else(|| unusable("its sign-on address is no web address"))?,
            descriptor: descriptor(id, destination, &certificates).map_err(unusable)?,
            destination: destination.to_owned(),
            certificates,
            valid_until: [&root, entity, role]
                .iter()
                .filter_map(|node| node.attr("validUntil")?.parse().ok())
                .min(),
            wants_signed_requests: matches!(role.attr("WantAuthnRequestsSigned"), Some("true" | "1")),
        })
    }

    /// The issuer of its assertions.
    pub fn entity_id(&self) -> &str {
        self.descriptor.entity_id().as_str()
    }

    /// What an administrator should look at. None of it makes `verify` refuse: a certificate only carries a key here.
    pub fn problems(&self, now_ms: u64) -> Vec<String> {
        let now = instant(now_ms).unwrap_or(Timestamp::MAX);
        let mut found = Vec::new();
        for Certificate { from, until, .. } in &self.certificates {
            if now > *until {
                found.push(format!("a signing certificate expired at {until}"));
            } else if now < *from {
                found.push(format!("a signing certificate is not valid before {from}"));
            }
        }
        if let Some(until) = self.valid_until.filter(|until| now >= *until) {
            found.push(format!("its metadata was valid until {until}"));
        }
        if self.wants_signed_requests {
            found.push(
                "it wants signed requests, and ours are not: see that it takes them from this service"
                    .to_owned(),
            );
        }
        let is_local = match self.sign_on.host() {
            Some(Host::Ipv4(address)) => address.is_loopback(),
            Some(Host::Ipv6(address)) => address.is_loopback(),
            host => host == Some(Host::Domain("localhost")),
        };
        if self.sign_on.scheme() != "https" && !is_local {
            found.push("its sign-on address is not https, so passwords travel in the clear".to_owned());
        }
        found
    }
}

pub(crate) fn instant(ms: u64) -> Result<Timestamp, SamlError> {
    let instant = i64::try_from(ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    instant.ok_or_else(|| unusable("this node's clock is out of range"))
}

/// Returns the entity and its role as a provider.
fn only_provider(root: &Node) -> Result<(&Node, &Node), SamlError> {
    let mut found = xml::anywhere(root, "EntityDescriptor")
        .into_iter()
        .flat_map(|entity| at(entity, &["IDPSSODescriptor"]).into_iter().map(move |role| (entity, role)));
    match (found.next(), found.next()) {
        (Some(only), None) => Ok(only),
        (Some(_), Some(_)) => Err(unusable("its metadata describes several identity providers")),
        (None, _) => Err(unusable("its metadata describes no identity provider")),
    }
}

/// The certificates whose keys may sign assertions. A key without `use` is for everything.
fn certificates(role: &Node) -> Result<Vec<Certificate>, SamlError> {
    let found: Vec<Certificate> = at(role, &["KeyDescriptor"])
        .into_iter()
        .filter(|key| matches!(key.attr("use"), None | Some("signing")))
        // What follows the first is the chain of its authorities.
        .filter_map(|key| certificate(&at(key, &["KeyInfo", "X509Data", "X509Certificate"]).first()?.text))
        .collect();
    match found.len() {
        0 => Err(unusable("its metadata has no signing certificate with an RSA key of 2048 bits or more")),
        1..=CERTIFICATES_MAX => Ok(found),
        _ => Err(unusable(format!("its metadata has more than {CERTIFICATES_MAX} signing certificates"))),
    }
}

fn certificate(base64: &str) -> Option<Certificate> {
    let der = xml::decoded(base64)?;
    let (_, read) = x509_parser::parse_x509_certificate(&der).ok()?;
    let Ok(PublicKey::RSA(key)) = read.public_key().parsed() else { return None };
    let is_strong = key.modulus.len() >= MODULUS_BYTES_MIN;
    let from = Timestamp::from_second(read.validity().not_before.timestamp()).ok()?;
    // The date that stands for "never" is a day later than the last `Timestamp`.
    let until = Timestamp::from_second(read.validity().not_after.timestamp()).unwrap_or(Timestamp::MAX);
    is_strong.then(|| Certificate { der: der.clone(), from, until })
}

/// Tells the library of these keys alone. From the whole document it would take those of the entity's other roles too.
fn descriptor(
    id: &str,
    sign_on: &str,
    certificates: &[Certificate],
) -> Result<IdpDescriptor, saml_rs::SamlError> {
    let key = |certificate: &Certificate| {
        format!(
            r#"<KeyDescriptor use="signing"><KeyInfo xmlns="http://www.w3.org/2000/09/xmldsig#">
            <X509Data><X509Certificate>{}</X509Certificate></X509Data></KeyInfo></KeyDescriptor>"#,
            base64_encode(&certificate.der)
        )
    };
    let xml = format!(
        r#"<EntityDescriptor xmlns="urn:oasis:names:tc:SAML:2.0:metadata" entityID="{}">
        <IDPSSODescriptor protocolSupportEnumeration="urn:oasis:names:tc:SAML:2.0:protocol">{}
        <SingleSignOnService Binding="{REDIRECT}" Location="{}"/></IDPSSODescriptor></EntityDescriptor>"#,
        xml_escape(id),
        certificates.iter().map(key).collect::<String>(),
        xml_escape(sign_on)
    );
    IdpDescriptor::from_metadata_xml_for(
        EntityId::try_new(id)?,
        &xml,
        MetadataTrustPolicy::UnsignedForCompatibility,
    )
}
