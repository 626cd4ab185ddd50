//! The stored form of a passkey. The format is our own, because it is persisted indefinitely and the library's format
//! changes.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use webauthn_rs::prelude::{
    AttestationFormat, COSEAlgorithm, COSEEC2Key, COSEKey, COSEKeyType, COSERSAKey, Credential, ECDSACurve,
};

const STORED_BYTES_MAX: usize = 2048;
/// Authenticator transports. With them a browser prompts for the right authenticator immediately.
const TRANSPORTS: [&str; 5] = ["ble", "hybrid", "internal", "nfc", "usb"];

/// The public half of a passkey.
/// Shape: at most 2 KiB of JSON; bytes are in base64url.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passkey {
    id: String,
    key: Key,
    transports: Vec<String>,
    pub(crate) counter: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "alg", rename_all = "UPPERCASE")]
enum Key {
    Es256 { x: String, y: String },
    Es384 { x: String, y: String },
    Rs256 { n: String, e: String },
}

impl Passkey {
    /// The credential id, in base64url. It does not change with the counter.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// `None` if it is too large or of a kind that was not asked for.
    pub(crate) fn keep(made: &Credential, transports: &Value) -> Option<Self> {
        let key = match (&made.cred.type_, &made.cred.key) {
            (COSEAlgorithm::ES256, COSEKeyType::EC_EC2(key)) if key.curve == ECDSACurve::SECP256R1 => {
                Key::Es256 { x: text(&key.x), y: text(&key.y) }
            }
            (COSEAlgorithm::ES384, COSEKeyType::EC_EC2(key)) if key.curve == ECDSACurve::SECP384R1 => {
                Key::Es384 { x: text(&key.x), y: text(&key.y) }
            }
            (COSEAlgorithm::RS256, COSEKeyType::RSA(key)) => Key::Rs256 { n: text(&key.n), e: text(&key.e) },
            _ => return None,
        };
        let named =
            |transport: &&str| transports.as_array().is_some_and(|named| named.contains(&json!(transport)));
        let transports = TRANSPORTS.into_iter().filter(named).map(str::to_owned).collect();
        // Measured with the largest possible counter.
        let longest = Self { id: text(&made.cred_id), key, transports, counter: u32::MAX };
        let fits = !longest.id.is_empty() && serde_json::to_vec(&longest).ok()?.len() <= STORED_BYTES_MAX;
        fits.then_some(Self { counter: made.counter, ..longest })
    }

    /// The credential descriptor that is sent to the browser.
    pub(crate) fn descriptor(&self) -> Value {
        json!({ "type": "public-key", "id": self.id, "transports": self.transports })
    }

    /// The library's form.
    pub(crate) fn credential(&self, backup_eligible: bool) -> Option<Credential> {
        let point = |curve, x, y| Some(COSEKeyType::EC_EC2(COSEEC2Key { curve, x: bytes(x)?, y: bytes(y)? }));
        let (type_, key) = match &self.key {
            Key::Es256 { x, y } => (COSEAlgorithm::ES256, point(ECDSACurve::SECP256R1, x, y)?),
            Key::Es384 { x, y } => (COSEAlgorithm::ES384, point(ECDSACurve::SECP384R1, x, y)?),
            Key::Rs256 { n, e } => {
                let key = COSERSAKey { n: bytes(n)?, e: bytes(e)?.try_into().ok()? };
                (COSEAlgorithm::RS256, COSEKeyType::RSA(key))
            }
        };
        Some(Credential {
            cred_id: bytes(&self.id)?,
            cred: COSEKey { type_, key },
            counter: self.counter,
            transports: None,
            user_verified: true,
            backup_eligible,
            backup_state: false,
            // The library does not export this type.
            registration_policy: serde_json::from_value(json!("required")).ok()?,
            extensions: Default::default(),
            attestation: Default::default(),
            attestation_format: AttestationFormat::None,
        })
    }
}

pub(crate) fn text(bytes: &[u8]) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(bytes)
}

fn bytes(text: &str) -> Option<Vec<u8>> {
    BASE64_URL_SAFE_NO_PAD.decode(text).ok()
}
