//! Single-use backup codes, for users who lose their device.

use aws_lc_rs::digest::{SHA256, digest};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq as _;

use crate::FactorError;
use crate::codes::{TYPED_BYTES_MAX, random};

/// Crockford's base 32, which leaves out the letters that look like digits.
const SIGNS: &[u8; 32] = b"0123456789abcdefghjkmnpqrstvwxyz";
const CODES_MAX: usize = 100;

/// A user's unused codes.
/// Shape: each hash is SHA-256 of the salt's text and the code without dashes. Eighty random bits need no slow hash.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupCodes {
    salt: String,
    hashes: Vec<String>,
}

impl BackupCodes {
    /// Returns what is stored, and the codes to be shown once.
    pub fn new(count: usize) -> Result<(Self, Vec<String>), FactorError> {
        if count > CODES_MAX {
            return Err(FactorError::Invalid(format!("Ask for at most {CODES_MAX} backup codes.")));
        }
        let salt = BASE64_URL_SAFE_NO_PAD.encode(random::<16>()?);
        let codes = (0..count).map(|_| code()).collect::<Result<Vec<_>, _>>()?;
        let hashes = codes.iter().map(|code| hash(&salt, code)).collect();
        Ok((Self { salt, hashes }, codes))
    }

    /// Verifies a code and consumes it.
    /// Errors: `Wrong`, and nothing changes.
    pub fn spend(&mut self, code: &str) -> Result<(), FactorError> {
        if code.len() > TYPED_BYTES_MAX {
            return Err(FactorError::Wrong);
        }
        let given = hash(&self.salt, code);
        let place = self.hashes.iter().position(|kept| kept.as_bytes().ct_eq(given.as_bytes()).into());
        self.hashes.remove(place.ok_or(FactorError::Wrong)?);
        Ok(())
    }

    pub fn left(&self) -> usize {
        self.hashes.len()
    }
}

impl std::fmt::Debug for BackupCodes {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("BackupCodes").field("left", &self.left()).finish_non_exhaustive()
    }
}

/// Four groups of four characters, five bits each.
fn code() -> Result<String, FactorError> {
    let sign = |byte: &u8| SIGNS.get(usize::from(byte % 32)).copied().map(char::from);
    let groups: Vec<String> =
        random::<16>()?.chunks(4).map(|group| group.iter().filter_map(sign).collect()).collect();
    Ok(groups.join("-"))
}

fn hash(salt: &str, typed: &str) -> String {
    let meant = typed.chars().filter_map(|sign| match sign.to_ascii_lowercase() {
        // Word processors make longer dashes of the short one.
        '-' | '\u{2010}'..='\u{2015}' => None,
        'o' => Some('0'),
        'i' | 'l' => Some('1'),
        sign => (!sign.is_whitespace()).then_some(sign),
    });
    let salted: String = salt.chars().chain(meant).collect();
    BASE64_URL_SAFE_NO_PAD.encode(digest(&SHA256, salted.as_bytes()))
}
