//! AES-GCM on a token. Stored bytes: the IV's length (1), the IV, the ciphertext, the tag (16).

use cryptoki::mechanism::Mechanism;
use cryptoki::mechanism::aead::GcmParams;
use cryptoki::object::ObjectHandle;
use cryptoki::session::Session;
use zeroize::Zeroizing;

use super::config::IvSource;
use super::error::{refused, unavailable, wrong};
use crate::provider::KeyError;

const IV_BYTES: usize = 12;
const TAG_BYTES: usize = 16;

fn mechanism<'a>(iv: &'a mut [u8], associated: &'a [u8]) -> Result<Mechanism<'a>, KeyError> {
    Ok(Mechanism::AesGcm(GcmParams::new(iv, associated, (TAG_BYTES * 8).try_into()?)?))
}

pub(super) fn encrypt(
    session: &Session,
    key: ObjectHandle,
    source: IvSource,
    plain: &[u8],
    associated: &[u8],
) -> Result<Vec<u8>, KeyError> {
    let mut iv = vec![0; IV_BYTES];
    match source {
        IvSource::Node => {
            aws_lc_rs::rand::fill(&mut iv).map_err(|_| unavailable("the system's random source failed"))?
        }
        IvSource::Token => {}
        IvSource::Appended => iv.clear(),
    }
    let output = session.encrypt(&mechanism(&mut iv, associated)?, key, plain)?;
    stored_form(&iv, &output, plain.len())
        .ok_or_else(|| refused("it returned no usable IV: correct keys.pkcs11.iv"))
}

/// `None` if the IV is missing or zero: a repeated IV would expose the wrapped keys.
fn stored_form(iv: &[u8], output: &[u8], plain_bytes: usize) -> Option<Vec<u8>> {
    let (ciphertext, appended) = output.split_at_checked(plain_bytes.saturating_add(TAG_BYTES))?;
    let iv = if appended.is_empty() { iv } else { appended };
    let length = u8::try_from(iv.len()).ok()?;
    (iv.len() >= IV_BYTES && iv.iter().any(|byte| *byte != 0)).then(|| [&[length], iv, ciphertext].concat())
}

pub(super) fn decrypt(
    session: &Session,
    key: ObjectHandle,
    stored: &[u8],
    associated: &[u8],
) -> Result<Zeroizing<Vec<u8>>, KeyError> {
    let parts = stored.split_first().and_then(|(length, rest)| rest.split_at_checked(usize::from(*length)));
    let parts = parts.filter(|(iv, ciphertext)| iv.len() >= IV_BYTES && ciphertext.len() > TAG_BYTES);
    let (iv, ciphertext) = parts.ok_or_else(|| wrong("it is truncated, or of another provider"))?;
    Ok(Zeroizing::new(session.decrypt(&mechanism(&mut iv.to_vec(), associated)?, key, ciphertext)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_iv_that_the_token_used_is_stored() {
        let output: &[u8] = &[9; 20];
        assert_eq!(stored_form(&[1; 12], output, 4).unwrap(), [&[12][..], &[1; 12], output].concat());
        let appended = [output, &[2; 16]].concat();
        assert_eq!(stored_form(&[], &appended, 4).unwrap(), [&[16][..], &[2; 16], output].concat());
        assert_eq!([stored_form(&[0; 12], output, 4), stored_form(&[], output, 4)], [None, None]);
    }
}
