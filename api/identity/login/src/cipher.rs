//! Encrypts and authenticates the state that clients and browsers hold between the steps of a login.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::secret;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Longer texts are refused without decoding. A provider's refresh token is the longest.
const TEXT_BYTES_MAX: usize = only1mcp_domain::limits::ROW_BYTES_MAX;

/// The purpose of an encrypted value. A value never decrypts for another purpose.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Purpose {
    Client,
    Request,
    Code,
    DeviceCode,
    Refresh,
    ProviderToken,
    IdToken,
    Challenge,
    UpstreamLink,
    UpstreamRequest,
    UpstreamKey,
    ConsoleStart,
    ConsoleCode,
    ConsoleSession,
    ConsoleActivity,
    ConsoleForm,
    TestStart,
    TestRequest,
    TestReport,
}

pub(crate) struct Cipher {
    key: LessSafeKey,
    tenant: String,
}

impl Cipher {
    /// `cluster` is the secret that all nodes share. A value encrypted for one tenant does not decrypt for another.
    pub(crate) fn new(cluster: &Secret32, tenant: &str) -> Option<Self> {
        let key = secret::mac(cluster, "seals logins");
        let key = LessSafeKey::new(UnboundKey::new(&AES_256_GCM, &key.0).ok()?);
        Some(Self { key, tenant: tenant.to_owned() })
    }

    /// For values that arrive at URLs without a tenant. They name their tenant themselves.
    pub(crate) fn of_console(cluster: &Secret32) -> Option<Self> {
        Self::new(cluster, "")
    }

    fn associated(&self, purpose: Purpose) -> Aad<Vec<u8>> {
        Aad::from(format!("{purpose:?} {}", self.tenant).into_bytes())
    }

    pub(crate) fn seal<T: Serialize>(&self, purpose: Purpose, value: &T) -> Option<String> {
        let mut nonce = [0u8; NONCE_LEN];
        aws_lc_rs::rand::fill(&mut nonce).ok()?;
        let mut sealed = serde_json::to_vec(value).ok()?;
        let unique = Nonce::assume_unique_for_key(nonce);
        self.key.seal_in_place_append_tag(unique, self.associated(purpose), &mut sealed).ok()?;
        Some(URL_SAFE_NO_PAD.encode([&nonce[..], &sealed].concat()))
    }

    pub(crate) fn open<T: DeserializeOwned>(&self, purpose: Purpose, text: &str) -> Option<T> {
        self.open_any_size(purpose, Some(text).filter(|text| text.len() <= TEXT_BYTES_MAX)?)
    }

    /// The caller limits the size of `text`.
    pub(crate) fn open_any_size<T: DeserializeOwned>(&self, purpose: Purpose, text: &str) -> Option<T> {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        let (nonce, sealed) = bytes.split_at_checked(NONCE_LEN)?;
        let (nonce, mut sealed) = (Nonce::try_assume_unique_for_key(nonce).ok()?, sealed.to_vec());
        let plain = self.key.open_in_place(nonce, self.associated(purpose), &mut sealed).ok()?;
        serde_json::from_slice(plain).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn opens_for_the_same_cluster_tenant_and_purpose_alone() {
        let cipher = |secret, tenant| Cipher::new(&Secret32([secret; 32]), tenant).unwrap();
        let text = cipher(1, "acme").seal(Purpose::Code, &"ann").unwrap();
        let opened = |cipher: Cipher, purpose, text: &str| cipher.open::<String>(purpose, text);
        assert_eq!(opened(cipher(1, "acme"), Purpose::Code, &text).as_deref(), Some("ann"));
        assert_eq!(opened(cipher(2, "acme"), Purpose::Code, &text), None);
        assert_eq!(opened(cipher(1, "initech"), Purpose::Code, &text), None);
        assert_eq!(opened(cipher(1, "acme"), Purpose::Refresh, &text), None);
        let changed = format!("{}{}", if text.starts_with('A') { 'B' } else { 'A' }, &text[1..]);
        assert_eq!(opened(cipher(1, "acme"), Purpose::Code, &changed), None);
        assert_eq!(opened(cipher(1, "acme"), Purpose::Code, "AAAA"), None);
    }
}
