//! Extracts the one assertion of a response, and proves that the provider signed it.
//!
//! One signature decides: the response's if it has one, since that covers everything, and otherwise the assertion's.

use bergshamra::xml::Document;

use crate::certificate::Certificate;
use crate::error::{MALFORMED, SamlError, UNDECRYPTABLE, WRAPPED, refused, require};
use crate::key::ServiceKey;
use crate::namespaces::{self, ASSERTION, PROTOCOL};
use crate::xml::{self, Node, anywhere, at, only};
use crate::{encryption, shape, signature, status};

/// The longest response, in base64.
pub const RESPONSE_BYTES_MAX: usize = 1 << 20;
const UNSIGNED: &str = "the response is not signed";

/// A successful response whose assertion is authentic. Its conditions are not checked yet.
pub(crate) struct Envelope {
    /// Only authentic if `is_response_signed`.
    pub response: Node,
    pub is_response_signed: bool,
    pub assertion: Node,
}

impl Envelope {
    pub fn open(
        response_base64: &str,
        trusted: &[Certificate],
        key: Option<&ServiceKey>,
    ) -> Result<Self, SamlError> {
        if response_base64.len() > RESPONSE_BYTES_MAX {
            return Err(refused(format!("the response is longer than {RESPONSE_BYTES_MAX} bytes")));
        }
        let text = xml::decoded(response_base64).and_then(|bytes| String::from_utf8(bytes).ok());
        let text = xml::bare(text.as_deref().ok_or_else(|| refused(MALFORMED))?);
        let response = xml::parse(text).map_err(|_| refused(MALFORMED))?;
        shape::check(text, &response, "Response")?;
        status::check(&response)?;
        let document = namespaces::parse(text)?;
        require(namespaces::locate(&document, &response, PROTOCOL).is_some(), MALFORMED)?;

        let is_response_signed = has_first_signature(&response);
        if is_response_signed {
            signature::verify(&document, &response, PROTOCOL, trusted)?;
        }
        let assertion = match (only(&response, &["Assertion"]), only(&response, &["EncryptedAssertion"])) {
            (Some(assertion), None) => {
                if !is_response_signed {
                    require(!anywhere(&response, "Signature").is_empty(), UNSIGNED)?;
                    signature::verify(&document, assertion, ASSERTION, trusted)?;
                }
                require(namespaces::locate(&document, assertion, ASSERTION).is_some(), MALFORMED)?;
                assertion.clone()
            }
            (None, Some(encrypted)) => {
                let contexts = namespace_contexts(&document, encrypted)?;
                let plaintext = encryption::decrypt(encrypted, key)?;
                let signers = (!is_response_signed).then_some(trusted);
                read_decrypted(xml::bare(&plaintext), &contexts, signers)
                    .ok_or_else(|| refused(UNDECRYPTABLE))?
            }
            _ => return Err(refused(WRAPPED)),
        };
        Ok(Self { response, is_response_signed, assertion })
    }
}

fn has_first_signature(element: &Node) -> bool {
    let start = |nodes: Vec<&Node>| nodes.first().map(|node| node.start);
    start(at(element, &["Signature"])).is_some_and(|own| Some(own) == start(anywhere(element, "Signature")))
}

/// The namespace declarations that may have been in scope when the assertion was signed: none, the response's, or also
/// those of `EncryptedAssertion`. The plaintext can depend on them, and inclusive canonicalization signs them.
fn namespace_contexts(document: &Document<'_>, encrypted: &Node) -> Result<Vec<String>, SamlError> {
    let ids = document.document_element().zip(namespaces::locate(document, encrypted, ASSERTION));
    let (response, encrypted) = ids.ok_or_else(|| refused(MALFORMED))?;
    let scopes: [&[_]; 3] = [&[], &[response], &[response, encrypted]];
    let mut contexts = scopes.map(|ids| namespaces::declarations(document, ids)).to_vec();
    contexts.dedup();
    Ok(contexts)
}

/// Applies the checks of a plain assertion. It returns no reason, so that none can reach the sender.
/// `signers` is `None` if the response's signature already covers the ciphertext.
fn read_decrypted(plaintext: &str, contexts: &[String], signers: Option<&[Certificate]>) -> Option<Node> {
    let root = xml::parse(plaintext).ok()?;
    shape::check(plaintext, &root, "Assertion").ok()?;
    let element = plaintext.get(root.start..root.end)?;
    contexts.iter().find_map(|declarations| {
        let text = format!("<context{declarations}>{element}</context>");
        let assertion = xml::parse(&text).ok()?.children.pop()?;
        let document = namespaces::parse(&text).ok()?;
        namespaces::locate(&document, &assertion, ASSERTION)?;
        if let Some(trusted) = signers {
            signature::verify(&document, &assertion, ASSERTION, trusted).ok()?;
        }
        Some(assertion)
    })
}
