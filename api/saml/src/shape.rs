//! Refuses responses of an unusual shape before a signature is looked at. What is left can be read in one way only, and
//! costs a bounded amount of work.

use saml_rs::constants::digest_algorithm::{SHA256, SHA384, SHA512};
use saml_rs::constants::signature_algorithm::{RSA_SHA256, RSA_SHA384, RSA_SHA512};
use saml_rs::constants::transform_algorithm::{ENVELOPED_SIGNATURE, EXC_C14N};

use crate::error::{ALGORITHM, SamlError, WRAPPED, refused};
use crate::xml::{Node, anywhere};

/// Enough for one assertion, a signature on it, and one on the response.
const COUNTS_MAX: [(&str, usize); 6] = [
    ("Response", 1),
    ("Assertion", 1),
    ("Signature", 2),
    ("Reference", 2),
    ("Transform", 4),
    ("RetrievalMethod", 0),
];
const ALGORITHMS: [(&str, &[&str]); 3] = [
    ("SignatureMethod", &[RSA_SHA256, RSA_SHA384, RSA_SHA512]),
    ("DigestMethod", &[SHA256, SHA384, SHA512]),
    ("Transform", &[ENVELOPED_SIGNATURE, EXC_C14N]),
];
/// The attributes of XML that the library or we decide by.
const DECIDING: [&str; 19] = [
    "Algorithm",
    "AssertionID",
    "AuthnInstant",
    "Destination",
    "Format",
    "FriendlyName",
    "ID",
    "InResponseTo",
    "IssueInstant",
    "Method",
    "Name",
    "NotBefore",
    "NotOnOrAfter",
    "Recipient",
    "SessionIndex",
    "SessionNotOnOrAfter",
    "URI",
    "Value",
    "Version",
];

pub(crate) fn check(text: &str, root: &Node) -> Result<(), SamlError> {
    let count = |name: &str| anywhere(root, name).len();
    if ["EncryptedAssertion", "EncryptedID", "EncryptedAttribute"].into_iter().any(|name| count(name) > 0) {
        return Err(refused(
            "the assertion is encrypted; switch encryption off for this service at the provider",
        ));
    }
    if COUNTS_MAX.into_iter().any(|(name, most)| count(name) > most) {
        return Err(refused(WRAPPED));
    }
    // The parser drops prefixes, so it reads `xmlns:Name="x"` as `Name="x"`. And no signature covers a declaration
    // that nothing uses: anybody could add one to a signed assertion.
    let mut prefixes = text.split("xmlns:").skip(1).filter_map(|rest| rest.split('=').next());
    if prefixes.any(|prefix| prefix.split(':').any(|part| DECIDING.contains(&part.trim()))) {
        return Err(refused("the response declares a namespace under the name of an attribute"));
    }
    for (name, known) in ALGORITHMS {
        // All of that name, for the same reason.
        let mut attributes = anywhere(root, name).into_iter().flat_map(|node| &node.attrs);
        if attributes.any(|(key, value)| key == "Algorithm" && !known.contains(&value.as_str())) {
            return Err(refused(ALGORITHM));
        }
    }
    Ok(())
}
