//! Refuses documents of an unusual shape before a signature is looked at. What is left can be read in one way only.

use crate::error::{MALFORMED, SamlError, WRAPPED, refused, require};
use crate::xml::Node;

/// Enough for one assertion, a signature on it, and one on the response.
const COUNTS_MAX: [(&[&str], usize); 3] =
    [(&["Response"], 1), (&["Assertion", "EncryptedAssertion"], 1), (&["Signature"], 2)];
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

/// Checks a response, or a decrypted assertion.
pub(crate) fn check(text: &str, root: &Node, root_name: &str) -> Result<(), SamlError> {
    require(root.local_name == root_name && root.attr("Version") == Some("2.0"), MALFORMED)?;
    require(COUNTS_MAX.into_iter().all(|(names, most)| count(root, names) <= most), WRAPPED)?;
    // The parser drops prefixes, so it reads `xmlns:Name="x"` as `Name="x"`. And no signature covers a declaration
    // that nothing uses: anybody could add one to a signed assertion.
    let mut prefixes = text.split("xmlns:").skip(1).filter_map(|rest| rest.split('=').next());
    if prefixes.any(|prefix| prefix.split(':').any(|part| DECIDING.contains(&part.trim()))) {
        return Err(refused("the response declares a namespace under the name of an attribute"));
    }
    Ok(())
}

/// Skips an assertion's `Advice`, which may hold other assertions and is never read.
fn count(node: &Node, names: &[&str]) -> usize {
    let is_advice = |child: &Node| node.local_name == "Assertion" && child.local_name == "Advice";
    let below = node.children.iter().filter(|child| !is_advice(child)).map(|child| count(child, names));
    usize::from(names.contains(&node.local_name.as_str())) + below.sum::<usize>()
}
