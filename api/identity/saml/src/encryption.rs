//! Decrypts `EncryptedAssertion`, `EncryptedID` and `EncryptedAttribute`. No reference is ever followed.
//! Source: SAML 2.0 Core, sections 2.2.4 and 6.

use crate::cipher::{Cipher, key_transport};
use crate::error::{MALFORMED, SamlError, UNDECRYPTABLE, refused, require};
use crate::key::ServiceKey;
use crate::xml::{self, Node, at, only};

/// Each costs a private-key operation. There is one for each recipient.
const KEYS_MAX: usize = 4;
const NO_KEY: &str = "the assertion is encrypted and this service has no key; configure a service key, or switch \
     encryption off for this service at the provider";

/// Returns the plaintext, which is not authenticated.
/// Errors: unsupported algorithms are named, since the sender chose them. Everything else is `UNDECRYPTABLE`.
pub(crate) fn decrypt(encrypted: &Node, key: Option<&ServiceKey>) -> Result<String, SamlError> {
    let key = key.ok_or_else(|| refused(NO_KEY))?;
    let data = only(encrypted, &["EncryptedData"]).ok_or_else(|| refused(MALFORMED))?;
    let cipher = Cipher::of(data)?;
    // Providers put the key either inside the data or next to it.
    let wrapped_keys = [at(data, &["KeyInfo", "EncryptedKey"]), at(encrypted, &["EncryptedKey"])].concat();
    require(wrapped_keys.len() <= KEYS_MAX, "the content is encrypted for too many recipients")?;
    let transports: Vec<_> = wrapped_keys.iter().map(|wrapped| key_transport(wrapped)).collect();
    if let Some(Err(error)) = transports.first()
        && transports.iter().all(Result::is_err)
    {
        return Err(error.clone());
    }
    let content_key = wrapped_keys.into_iter().zip(transports).find_map(|(wrapped, transport)| {
        let label = only(wrapped, &["EncryptionMethod", "OAEPparams"]).map_or("", |node| &node.text);
        key.decrypt(transport.ok()?, &cipher_value(wrapped)?, &xml::decoded(label)?)
    });
    content_key
        .and_then(|content_key| cipher.decrypt(&content_key, &cipher_value(data)?))
        .and_then(|plaintext| String::from_utf8(plaintext).ok())
        .ok_or_else(|| refused(UNDECRYPTABLE))
}

/// Replaces encrypted children with their plaintext. A verified signature must already cover `parent`.
pub(crate) fn decrypt_children(
    parent: &mut Node,
    encrypted_name: &str,
    plain_name: &str,
    key: Option<&ServiceKey>,
) -> Result<(), SamlError> {
    for child in parent.children.iter_mut().filter(|child| child.local_name == encrypted_name) {
        let plain = xml::parse(xml::bare(&decrypt(child, key)?)).ok();
        *child = plain.filter(|node| node.local_name == plain_name).ok_or_else(|| refused(UNDECRYPTABLE))?;
    }
    Ok(())
}

fn cipher_value(node: &Node) -> Option<Vec<u8>> {
    xml::decoded(&only(node, &["CipherData", "CipherValue"])?.text)
}
