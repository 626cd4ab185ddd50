//! Verifies the enveloped signature of one element. Source: SAML 2.0 Core, section 5.4.

use bergshamra::c14n::C14nMode;
use bergshamra::core::algorithm;
use bergshamra::dsig::verify::verify_document_with_source;
use bergshamra::xml::{Document, NodeId};
use bergshamra::{DsigContext, KeysManager, VerifyResult};
use saml_rs::constants::transform_algorithm::ENVELOPED_SIGNATURE;

use crate::certificate::Certificate;
use crate::error::{SamlError, WRAPPED, refused, require};
use crate::namespaces::{DSIG, locate};
use crate::xml::{self, Node, anywhere, only};

const SIGNATURE_METHODS: [&str; 9] = [
    algorithm::RSA_SHA256,
    algorithm::RSA_SHA384,
    algorithm::RSA_SHA512,
    algorithm::RSA_PSS_SHA256,
    algorithm::RSA_PSS_SHA384,
    algorithm::RSA_PSS_SHA512,
    algorithm::ECDSA_SHA256,
    algorithm::ECDSA_SHA384,
    algorithm::ECDSA_SHA512,
];
const DIGEST_METHODS: [&str; 3] = [algorithm::SHA256, algorithm::SHA384, algorithm::SHA512];
const COUNTS_MAX: [(&str, usize); 3] = [("Reference", 1), ("Transform", 2), ("RetrievalMethod", 0)];
/// Each inclusive prefix is looked up for every element.
const PREFIXES_MAX: usize = 64;
const WEAK: &str = "the signature uses SHA-1 or an unsupported algorithm; at the provider, set the signature \
     algorithm to RSA-SHA256 and the digest algorithm to SHA-256";
const TRANSFORM: &str =
    "the signature uses an unsupported transform; at the provider, choose exclusive canonicalization";

/// Succeeds if the first signature of the document is a child of `element`, covers it, and is made with a trusted key.
pub(crate) fn verify(
    document: &Document<'_>,
    element: &Node,
    namespace: &str,
    trusted: &[Certificate],
) -> Result<(), SamlError> {
    let signature = only(element, &["Signature"]).ok_or_else(|| refused(WRAPPED))?;
    let target = locate(document, element, namespace).ok_or_else(|| refused(WRAPPED))?;
    // The library processes the first signature, so that must be the one whose shape is checked here.
    let first = document.get_elements_by_tag_name_ns(DSIG, "Signature").first().copied();
    require(first.is_some() && first == locate(document, signature, DSIG), WRAPPED)?;
    check_reference(signature, element)?;
    check_algorithms(signature)?;

    // `KeyInfo` is only a hint: a renewed certificate can carry a key that is already trusted.
    let hints = anywhere(signature, "X509Certificate");
    let hints: Vec<_> = hints.into_iter().filter_map(|node| xml::decoded(&node.text)).collect();
    let (hinted, others): (Vec<_>, Vec<_>) = trusted.iter().partition(|own| hints.contains(&own.der));
    if hinted.iter().chain(&others).any(|certificate| is_signed_by(document, target, certificate)) {
        return Ok(());
    }
    Err(refused(if hinted.is_empty() && !hints.is_empty() {
        "the response is signed with a key that the metadata does not have"
    } else {
        "the signature is not valid"
    }))
}

/// The library would read a local file for a relative URI, so nothing but the element itself may be referenced.
fn check_reference(signature: &Node, element: &Node) -> Result<(), SamlError> {
    require(COUNTS_MAX.into_iter().all(|(name, most)| anywhere(signature, name).len() <= most), WRAPPED)?;
    let is_own =
        |uri: &str| uri.is_empty() || uri.strip_prefix('#').is_some_and(|id| element.attr("ID") == Some(id));
    require(values(signature, "Reference", "URI").all(is_own), WRAPPED)?;
    let mut lists = values(signature, "InclusiveNamespaces", "PrefixList");
    require(lists.all(|list| list.split_whitespace().count() <= PREFIXES_MAX), TRANSFORM)
}

fn check_algorithms(signature: &Node) -> Result<(), SamlError> {
    let of = |name| values(signature, name, "Algorithm");
    require(of("SignatureMethod").all(|uri| SIGNATURE_METHODS.contains(&uri)), WEAK)?;
    require(of("DigestMethod").all(|uri| DIGEST_METHODS.contains(&uri)), WEAK)?;
    let is_canonicalization = |uri| C14nMode::from_uri(uri).is_some();
    require(of("CanonicalizationMethod").all(is_canonicalization), TRANSFORM)?;
    require(of("Transform").all(|uri| uri == ENVELOPED_SIGNATURE || is_canonicalization(uri)), TRANSFORM)
}

/// Every value of an attribute, under any prefix, on every element of that name: the library ignores prefixes too.
fn values<'n>(
    signature: &'n Node,
    element: &str,
    attribute: &'static str,
) -> impl Iterator<Item = &'n str> + use<'n> {
    let all = anywhere(signature, element).into_iter().flat_map(|node| &node.attrs);
    all.filter(move |(name, _)| name == attribute).map(|(_, value)| value.as_str())
}

fn is_signed_by(document: &Document<'_>, target: NodeId, certificate: &Certificate) -> bool {
    let Some(key) = certificate.verification_key() else { return false };
    let mut keys = KeysManager::new();
    keys.add_key(key);
    // `insecure` only skips chain validation. The metadata pins the key, so there is no chain to validate.
    let context = DsigContext::new(keys)
        .with_trusted_keys_only(true)
        .with_strict_verification(true)
        .with_require_reference_digests(true)
        .with_insecure(true);
    let result = verify_document_with_source(&context, document, Some(document.input_text()));
    let Ok(VerifyResult::Valid { references, .. }) = result else { return false };
    let [reference] = references.as_slice() else { return false };
    // An empty URI is the whole document.
    reference.digest_verified && (reference.uri.is_empty() || reference.resolved_node == Some(target))
}
