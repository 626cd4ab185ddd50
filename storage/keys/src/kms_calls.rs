//! The three KMS calls for data keys, each bound to the key's context. An answer that names another key than the
//! requested one is an error.

use std::collections::HashMap;

use aws_sdk_kms::Client;
use aws_sdk_kms::primitives::Blob;
use aws_sdk_kms::types::DataKeySpec;
use bytes::Bytes;
use only1mcp_storage::Key32;
use zeroize::Zeroizing;

use crate::context::KeyContext;
use crate::kms_errors::{NAME, key_error};
use crate::kms_region::{KmsRegion, plain_id};
use crate::provider::{KeyError, NewKey, ProviderKind, Wrapped};

fn check_key_id(expected: &str, answered: Option<&str>) -> Result<String, KeyError> {
    let answered = answered.unwrap_or_default();
    let fits = plain_id(expected).is_none_or(|id| plain_id(answered) == Some(id));
    if fits && !answered.is_empty() {
        return Ok(answered.to_owned());
    }
    Err(KeyError::Wrong {
        provider: NAME,
        detail: "the response names a different key than requested".into(),
    })
}

fn plain_key(plaintext: Option<Blob>) -> Result<Key32, KeyError> {
    let bytes = Zeroizing::new(plaintext.map(Blob::into_inner).unwrap_or_default());
    let key = <[u8; 32]>::try_from(bytes.as_slice());
    let mut key = key.map_err(|_| KeyError::Wrong {
        provider: NAME,
        detail: "the answer holds no key of 32 bytes".into(),
    })?;
    Ok(Key32::take(&mut key))
}

/// Returns the wrapped key of an answer. Without it the data key could never be opened again.
fn wrapped_key(blob: Option<Blob>) -> Result<Vec<u8>, KeyError> {
    let bytes = blob.map(Blob::into_inner).filter(|bytes| !bytes.is_empty());
    bytes.ok_or_else(|| KeyError::Wrong { provider: NAME, detail: "the answer holds no wrapped key".into() })
}

fn pairs(context: &KeyContext) -> HashMap<String, String> {
    context.pairs().into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

pub(crate) async fn generate(
    place: &KmsRegion,
    client: &Client,
    context: &KeyContext,
) -> Result<NewKey, KeyError> {
    let mut answer = client
        .generate_data_key()
        .key_id(&place.key_id)
        .key_spec(DataKeySpec::Aes256)
        .set_encryption_context(Some(pairs(context)))
        .send()
        .await
        .map_err(|error| key_error(place, &error))?;
    let plain = plain_key(answer.plaintext.take())?;
    let key = check_key_id(&place.key_id, answer.key_id())?;
    let bytes = wrapped_key(answer.ciphertext_blob.take())?;
    Ok(NewKey { plain, wrapped: Wrapped { provider: ProviderKind::AwsKms, key, bytes } })
}

pub(crate) async fn decrypt(
    place: &KmsRegion,
    client: &Client,
    (key, bytes): (String, &[u8]),
    context: &KeyContext,
) -> Result<Key32, KeyError> {
    let mut answer = client
        .decrypt()
        .key_id(&key)
        .ciphertext_blob(Blob::new(bytes))
        .set_encryption_context(Some(pairs(context)))
        .send()
        .await
        .map_err(|error| key_error(place, &error))?;
    let plain = plain_key(answer.plaintext.take())?;
    check_key_id(&key, answer.key_id())?;
    Ok(plain)
}

/// Returns the key in the SDK's type, in memory that is wiped when the SDK drops it.
///
/// The SDK's own copies cannot be wiped: the request's body with the key in base64, which is kept for retries, and the
/// TLS buffers. Bodies of answers are not wiped either; the key taken from them is.
fn wiped(plain: &Key32) -> Blob {
    Blob::from_maybe_shared(Bytes::from_owner(Zeroizing::new(*plain.bytes())))
}

pub(crate) async fn encrypt(
    place: &KmsRegion,
    client: &Client,
    plain: &Key32,
    context: &KeyContext,
) -> Result<Wrapped, KeyError> {
    let mut answer = client
        .encrypt()
        .key_id(&place.key_id)
        .plaintext(wiped(plain))
        .set_encryption_context(Some(pairs(context)))
        .send()
        .await
        .map_err(|error| key_error(place, &error))?;
    let key = check_key_id(&place.key_id, answer.key_id())?;
    let bytes = wrapped_key(answer.ciphertext_blob.take())?;
    Ok(Wrapped { provider: ProviderKind::AwsKms, key, bytes })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_compared_by_their_own_id() {
        let arn = "arn:aws:kms:eu-central-1:111122223333:key/1234";
        assert_eq!(plain_id(arn), Some("1234"));
        assert_eq!(plain_id("alias/only1mcp"), None);
        assert_eq!(check_key_id("1234", Some(arn)).unwrap(), arn);
        assert!(check_key_id("alias/only1mcp", Some(arn)).is_ok());
        assert!(check_key_id("1235", Some(arn)).is_err());
        assert!(check_key_id("1234", None).is_err());
    }

    /// Safe code cannot read freed memory, so this checks that the blob has no copy of its own.
    #[test]
    fn key_sent_to_kms_is_in_wiped_memory() {
        let key = Key32::take(&mut [7; 32]);
        let blob = wiped(&key);
        assert_eq!(blob.as_ref(), key.bytes());
        let shared = blob.into_bytes();
        assert!(!shared.is_unique(), "the bytes stay in the owner that wipes them");
    }
}
