//! Passkey registration and login, each in two steps, so that any node can finish what another started.
//! Source: W3C, "Web Authentication", sections 7.1 and 7.2.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use url::Url;
use webauthn_rs::prelude::{PublicKeyCredential, RegisterPublicKeyCredential, Uuid};
use webauthn_rs::{Webauthn, WebauthnBuilder};

use crate::{FactorError, Passkey, passkey};

/// The client-side script, for the end of a page. Its first lines describe the form that it expects.
pub const PASSKEY_SCRIPT: &str = include_str!("passkey.js");

const JSON_BYTES_MAX: usize = 16 * 1024;
const NAME_BYTES_MAX: usize = 256;
/// Chromium refuses longer lists.
const KEYS_MAX: usize = 64;
/// Where the flags are in an authenticator's data, and the one that says that the key may be copied to other devices.
const FLAGS_AT: usize = 32;
const BACKUP_ELIGIBLE: u8 = 0b1000;

/// The gateway as a WebAuthn relying party, identified by the host name of its configured URL.
#[derive(Debug, Clone)]
pub struct RelyingParty {
    webauthn: Webauthn,
}

/// A registration or a login that has begun.
pub struct Ceremony {
    /// JSON for the form's `data-options`, not yet escaped for HTML.
    pub options: String,
    /// JSON for the second step. It contains no user and no time: the caller must encrypt it, expire it and accept it
    /// only once. Many passkeys have no counter, and nothing else prevents replay of their response.
    pub state: String,
}

impl RelyingParty {
    /// `None` where browsers make no passkeys: at IP addresses, and without TLS unless the host is `localhost`.
    pub fn new(address: &str, name: &str) -> Option<Self> {
        let origin = Url::parse(&Url::parse(address).ok()?.origin().ascii_serialization()).ok()?;
        let host = origin.domain()?;
        // The nodes of a cluster on a laptop differ by port.
        let laptop = origin.scheme() == "http" && host == "localhost";
        if !laptop && origin.scheme() != "https" {
            return None;
        }
        let builder = WebauthnBuilder::new(host, &origin).ok()?.rp_name(shown(name, host));
        Some(Self { webauthn: builder.allow_any_port(laptop).build().ok()? })
    }

    /// Asks for a new passkey, from an authenticator that holds none of `known`.
    pub fn begin_registration(
        &self,
        handle: [u8; 16],
        name: &str,
        known: &[Passkey],
    ) -> Result<Ceremony, FactorError> {
        if known.len() >= KEYS_MAX {
            return Err(FactorError::Invalid("Remove a passkey before you add another.".to_owned()));
        }
        let name = shown(name, "account");
        // Only the browser gets the known keys, so that the state does not grow with them.
        let begun = self.webauthn.start_passkey_registration(Uuid::from_bytes(handle), name, name, None);
        let (asked, state) = begun.map_err(|_| FactorError::Busy)?;
        let asked = asked.public_key;
        let options = json!({
            "rp": asked.rp,
            "user": asked.user,
            "challenge": passkey::text(&asked.challenge),
            "pubKeyCredParams": asked.pub_key_cred_params,
            "timeout": asked.timeout,
            "excludeCredentials": descriptors(known),
            "authenticatorSelection": { "residentKey": "preferred", "userVerification": "required" },
            "attestation": "none",
        });
        Ok(Ceremony { options: options.to_string(), state: json!(state).to_string() })
    }

    /// The new passkey. The caller keeps at most one of each [`Passkey::id`].
    pub fn finish_registration(&self, state: &str, answer: &str) -> Result<Passkey, FactorError> {
        let answer: RegisterPublicKeyCredential = parsed(answer)?;
        let made = self.webauthn.finish_passkey_registration(&answer, &parsed(state)?);
        let made = made.map_err(|_| FactorError::Wrong)?;
        Passkey::keep(&made.into(), &json!(answer.response.transports)).ok_or_else(|| {
            FactorError::Invalid(
                "This passkey cannot be stored here. Use another device or security key.".to_owned(),
            )
        })
    }

    /// Asks for one of `known`; if that is empty, for any passkey that the browser finds for this host.
    pub fn begin_login(&self, known: &[Passkey]) -> Result<Ceremony, FactorError> {
        // This state holds no keys, so a key removed in the meantime cannot be used through it.
        let (asked, state) =
            self.webauthn.start_discoverable_authentication().map_err(|_| FactorError::Busy)?;
        let asked = asked.public_key;
        let options = json!({
            "rpId": asked.rp_id,
            "challenge": passkey::text(&asked.challenge),
            "timeout": asked.timeout,
            "allowCredentials": descriptors(known),
            "userVerification": "required",
        });
        Ok(Ceremony { options: options.to_string(), state: json!(state).to_string() })
    }

    /// The user handle in a response, for looking up keys. It is unverified until [`Self::finish_login`] succeeds.
    pub fn handle_of(answer: &str) -> Option<[u8; 16]> {
        parsed::<PublicKeyCredential>(answer).ok()?.response.user_handle?.try_into().ok()
    }

    /// Verifies a response against a user's current keys, and updates the counter of the key that signed.
    /// Errors: `Wrong`, and nothing changes.
    pub fn finish_login(&self, state: &str, answer: &str, known: &mut [Passkey]) -> Result<(), FactorError> {
        let answer: PublicKeyCredential = parsed(answer)?;
        let id = passkey::text(&answer.raw_id);
        let key = known.iter_mut().find(|key| key.id() == id).ok_or(FactorError::Wrong)?;
        // No policy depends on whether a key is synced, so a user is not locked out when a device starts syncing.
        let flags = answer.response.authenticator_data.get(FLAGS_AT).ok_or(FactorError::Wrong)?;
        let credential = key.credential(flags & BACKUP_ELIGIBLE != 0).ok_or(FactorError::Wrong)?;
        let proved = self.webauthn.finish_discoverable_authentication_v2(&answer, parsed(state)?, credential);
        key.counter = proved.map_err(|_| FactorError::Wrong)?.counter();
        Ok(())
    }
}

fn descriptors(known: &[Passkey]) -> Value {
    known.iter().take(KEYS_MAX).map(Passkey::descriptor).collect()
}

fn shown<'a>(name: &'a str, otherwise: &'a str) -> &'a str {
    if name.is_empty() { otherwise } else { name.split_at(name.floor_char_boundary(NAME_BYTES_MAX)).0 }
}

fn parsed<T: DeserializeOwned>(json: &str) -> Result<T, FactorError> {
    if json.len() > JSON_BYTES_MAX {
        return Err(FactorError::Wrong);
    }
    serde_json::from_str(json).map_err(|_| FactorError::Wrong)
}
