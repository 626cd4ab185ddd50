//! A provider whose responses are templates that xmlsec1 signs and encrypts, for forms that pysaml2 cannot produce.

use std::fs;
use std::process::{Command, Output};
use std::sync::LazyLock;

use base64::Engine as _;
use only1mcp_saml::{Assertion, IdentityProvider, SamlError, Service, ServiceKey};
use only1mcp_test_support::peers::peer;
use rcgen::{CertificateParams, KeyPair, PKCS_RSA_SHA256, SignatureAlgorithm};

pub const REQUEST: &str = "_request-1";
pub const URN: &str = "urn:oasis:names:tc:SAML:2.0:";
pub const DSIG: &str = "http://www.w3.org/2000/09/xmldsig#";
pub const EXCLUSIVE: &str = "http://www.w3.org/2001/10/xml-exc-c14n#";
pub const INCLUSIVE: &str = "http://www.w3.org/TR/2001/REC-xml-c14n-20010315";
/// 2030-01-01T00:00:00Z.
pub const NOW_MS: u64 = 1_893_456_000_000;

pub static PROVIDER: LazyLock<Keys> = LazyLock::new(|| Keys::new(&PKCS_RSA_SHA256));
pub static OWN: LazyLock<Keys> = LazyLock::new(|| Keys::new(&PKCS_RSA_SHA256));
static KEY: LazyLock<ServiceKey> = LazyLock::new(|| ServiceKey::parse(&OWN.pem()).unwrap());

pub fn service() -> Service<'static> {
    Service { entity_id: "urn:gateway", consumer_url: "https://gateway.example/back", key: Some(&KEY) }
}

pub struct Keys {
    pub pair: KeyPair,
    pub certificate: rcgen::Certificate,
}

impl Keys {
    pub fn new(algorithm: &'static SignatureAlgorithm) -> Self {
        let pair = KeyPair::generate_for(algorithm).unwrap();
        Self { certificate: CertificateParams::default().self_signed(&pair).unwrap(), pair }
    }

    pub fn pem(&self) -> String {
        self.pair.serialize_pem() + &self.certificate.pem()
    }

    pub fn metadata(&self, binding: &str) -> String {
        format!(
            "<EntityDescriptor xmlns='{URN}metadata' entityID='urn:idp'><IDPSSODescriptor><KeyDescriptor>\
             <KeyInfo xmlns='{DSIG}'><X509Data><X509Certificate>{}</X509Certificate></X509Data></KeyInfo>\
             </KeyDescriptor>\
             <SingleSignOnService Binding='{URN}bindings:{binding}' Location='https://idp.example/sso?a=1&amp;b=2'/>\
             </IDPSSODescriptor></EntityDescriptor>",
            encoded(self.certificate.der())
        )
    }

    pub fn provider(&self) -> IdentityProvider {
        IdentityProvider::parse(&self.metadata("HTTP-Redirect")).unwrap()
    }

    /// Fills in the first signature template.
    pub fn sign(&self, xml: &str) -> String {
        succeed(self.xmlsec("--sign --privkey-pem key,certificate", xml, ""))
    }

    /// Runs xmlsec1 on `input` in a directory with the files `key`, `certificate` and `data`.
    pub fn xmlsec(&self, arguments: &str, input: &str, data: &str) -> Output {
        let directory = tempfile::tempdir().unwrap();
        let (key, certificate) = (self.pair.serialize_pem(), self.certificate.pem());
        for (name, text) in [("key", &*key), ("certificate", &certificate), ("input", input), ("data", data)]
        {
            fs::write(directory.path().join(name), text).unwrap();
        }
        Command::new(peer("xmlsec1"))
            .current_dir(&directory)
            .args(arguments.split(' '))
            .args(["Response", "Assertion", "AuthnRequest"].iter().flat_map(|name| ["--id-attr:ID", name]))
            .arg("input")
            .output()
            .expect("the peer xmlsec1 is missing: run `cargo xtask test`, which installs it")
    }
}

/// Returns the output without its XML declaration.
pub fn succeed(output: Output) -> String {
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap();
    text.split_once("?>").map_or(&*text, |(_, rest)| rest).trim().to_owned()
}

pub fn signature(id: &str) -> String {
    format!(
        "<ds:Signature xmlns:ds='{DSIG}'><ds:SignedInfo><ds:CanonicalizationMethod Algorithm='{EXCLUSIVE}'/>\
         <ds:SignatureMethod Algorithm='http://www.w3.org/2001/04/xmldsig-more#rsa-sha256'/>\
         <ds:Reference URI='#{id}'><ds:Transforms><ds:Transform Algorithm='{DSIG}enveloped-signature'/>\
         <ds:Transform Algorithm='{EXCLUSIVE}'></ds:Transform></ds:Transforms>\
         <ds:DigestMethod Algorithm='http://www.w3.org/2001/04/xmlenc#sha256'/><ds:DigestValue/></ds:Reference>\
         </ds:SignedInfo><ds:SignatureValue/><ds:KeyInfo><ds:X509Data/></ds:KeyInfo></ds:Signature>"
    )
}

pub fn assertion(signature: &str) -> String {
    format!(
        "<a:Assertion xmlns:a='{URN}assertion' ID='_a' Version='2.0' IssueInstant='2030-01-01T00:00:00Z'>
        <a:Issuer>urn:idp</a:Issuer>{signature}<a:Subject><a:NameID>alice@acme.example</a:NameID>
        <a:SubjectConfirmation Method='{URN}cm:bearer'><a:SubjectConfirmationData InResponseTo='{REQUEST}'
          NotOnOrAfter='2030-01-01T01:00:00Z' Recipient='https://gateway.example/back'/></a:SubjectConfirmation>
        </a:Subject><a:Conditions NotOnOrAfter='2030-01-01T02:00:00Z'><a:AudienceRestriction>
        <a:Audience>urn:gateway</a:Audience></a:AudienceRestriction></a:Conditions><a:AuthnStatement/>
        <a:AttributeStatement><a:Attribute Name='groups'><a:AttributeValue>engineering</a:AttributeValue></a:Attribute>
        </a:AttributeStatement></a:Assertion>"
    )
}

pub fn response(signature: &str, content: &str) -> String {
    format!(
        "<p:Response xmlns:p='{URN}protocol' ID='_r' Version='2.0' IssueInstant='2030-01-01T00:00:00Z' \
         Destination='https://gateway.example/back' InResponseTo='{REQUEST}'>{signature}\
         <p:Status><p:StatusCode Value='{URN}status:Success'/></p:Status>{content}</p:Response>"
    )
}

/// A response whose assertion has a signature template.
pub fn template() -> String {
    response("", &assertion(&signature("_a")))
}

/// Signs the template after one replacement.
pub fn signed_with(from: &str, to: &str) -> String {
    assert!(template().contains(from), "{from}");
    PROVIDER.sign(&template().replace(from, to))
}

pub fn verify(xml: &str) -> Result<Assertion, SamlError> {
    PROVIDER.provider().verify(&service(), &encoded(xml), REQUEST, NOW_MS)
}

#[track_caller]
pub fn assert_accepted(xml: &str) {
    let outcome = verify(xml).map(|person| (person.name_id, person.attributes["groups"].clone()));
    assert_eq!(outcome, Ok(("alice@acme.example".to_owned(), vec!["engineering".to_owned()])), "{xml}");
}

pub fn encoded(xml: impl AsRef<[u8]>) -> String {
    base64::engine::general_purpose::STANDARD.encode(xml)
}
