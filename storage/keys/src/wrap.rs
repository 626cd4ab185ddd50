//! Wraps keys with AES-256-GCM. Each wrapping uses a key derived with a new salt, so no nonce is ever used twice with a
//! key.
//!
//! Wrapped bytes: version 1, salt (32), the key (32), tag (16).

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::{hkdf, hmac, rand};
use only1mcp_storage::Key32;
use zeroize::Zeroizing;

const VERSION: u8 = 1;
const SALT_BYTES: usize = 32;

struct KeyBytes;

impl hkdf::KeyType for KeyBytes {
    fn len(&self) -> usize {
        32
    }
}

fn derive(outer: &Key32, salt: &[u8]) -> Result<LessSafeKey, Unspecified> {
    let mut derived = [0; 32];
    let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(outer.bytes());
    secret.expand(&[b"only1mcp wrapped 1"], KeyBytes)?.fill(&mut derived)?;
    let derived = Key32::take(&mut derived);
    Ok(LessSafeKey::new(UnboundKey::new(&AES_256_GCM, derived.bytes())?))
}

/// Wraps `inner`, bound to `context`.
pub fn wrap(outer: &Key32, inner: &Key32, context: &[u8]) -> Result<Vec<u8>, Unspecified> {
    wrap_bytes(outer, inner.bytes(), context)
}

/// Unwraps a key.
/// Errors: the bytes were changed, cut off, or wrapped by another key or for another context.
pub fn unwrap(outer: &Key32, wrapped: &[u8], context: &[u8]) -> Result<Key32, Unspecified> {
    key_from_bytes(&unwrap_bytes(outer, wrapped, context)?)
}

/// Returns the key in `bytes`.
/// Errors: the length is wrong.
pub fn key_from_bytes(bytes: &[u8]) -> Result<Key32, Unspecified> {
    let mut key: [u8; 32] = bytes.try_into().map_err(|_| Unspecified)?;
    Ok(Key32::take(&mut key))
}

/// Like [`wrap()`] for bytes, such as a key that is already wrapped by another.
pub fn wrap_bytes(outer: &Key32, inner: &[u8], context: &[u8]) -> Result<Vec<u8>, Unspecified> {
    let mut salt = [0; SALT_BYTES];
    rand::fill(&mut salt)?;
    let mut out = Vec::with_capacity(1 + SALT_BYTES + inner.len() + 16);
    out.push(VERSION);
    out.extend(salt);
    let mut body = Zeroizing::new(inner.to_vec());
    let nonce = Nonce::assume_unique_for_key([0; NONCE_LEN]);
    let tag = derive(outer, &salt)?.seal_in_place_separate_tag(nonce, Aad::from(context), &mut body)?;
    out.extend_from_slice(&body);
    out.extend_from_slice(tag.as_ref());
    Ok(out)
}

/// Reverses [`wrap_bytes`].
pub fn unwrap_bytes(
    outer: &Key32,
    wrapped: &[u8],
    context: &[u8],
) -> Result<Zeroizing<Vec<u8>>, Unspecified> {
    let rest = wrapped.strip_prefix(&[VERSION]).ok_or(Unspecified)?;
    let (salt, sealed) = rest.split_at_checked(SALT_BYTES).ok_or(Unspecified)?;
    let mut body = Zeroizing::new(sealed.to_vec());
    let nonce = Nonce::assume_unique_for_key([0; NONCE_LEN]);
    let plain = derive(outer, salt)?.open_in_place(nonce, Aad::from(context), &mut body)?.len();
    body.truncate(plain);
    Ok(body)
}

/// Creates a key from the system's randomness.
pub fn random_key() -> Result<Key32, Unspecified> {
    let mut bytes = [0; 32];
    rand::fill(&mut bytes)?;
    Ok(Key32::take(&mut bytes))
}

/// Returns a check value that identifies a key without revealing it.
pub fn check_value(key: &Key32, context: &[u8]) -> Vec<u8> {
    let key = hmac::Key::new(hmac::HMAC_SHA256, key.bytes());
    let mut text = b"only1mcp check 1".to_vec();
    text.extend_from_slice(context);
    hmac::sign(&key, &text).as_ref().get(..16).unwrap_or_default().to_vec()
}
