//! The session id: an AEAD token from which any node recognizes the session without asking another.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::ids::{ApiKeyId, McpSessionId, NodeId, PrincipalId, TenantId};
use only1mcp_mcp_protocol::{ClientCapabilities, Version};
use only1mcp_mcp_runtime::random;
use only1mcp_pipeline::ports::Identity;
use zeroize::Zeroize;

use crate::ports::SessionControl;

/// Version of the encrypted part's layout. The byte is authenticated as associated data.
const LAYOUT: u8 = 1;
/// Longer texts are refused without decoding.
const TEXT_BYTES_MAX: usize = 4_096;

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TokenError {
    #[error("not a session token of this cluster")]
    Forged,
    #[error("the session has expired")]
    Expired,
    #[error("no randomness")]
    NoRandomness,
}

/// The content of a session token.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenText {
    pub session: McpSessionId,
    /// The owner of the session. No other identity may use it.
    pub identity: Identity,
    /// The tenant it was opened in.
    pub tenant: TenantId,
    pub home: NodeId,
    pub version: Version,
    pub capabilities: ClientCapabilities,
    pub issued_at_ms: u64,
    pub expires_at_ms: u64,
}

/// Encrypts and decrypts tokens. Created for each use from the cluster's key, which may rotate.
pub struct TokenKey(LessSafeKey);

impl TokenKey {
    pub(crate) fn new(mut key: [u8; 32]) -> Option<Self> {
        let unbound = UnboundKey::new(&AES_256_GCM, &key);
        key.zeroize();
        unbound.ok().map(|key| Self(LessSafeKey::new(key)))
    }

    /// Returns `start`, a nonce and the encrypted bytes as text.
    fn encrypt(&self, start: &[u8], bound: &[u8], mut sealed: Vec<u8>) -> Option<String> {
        let nonce: [u8; NONCE_LEN] = random()?;
        self.0
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(bound), &mut sealed)
            .ok()?;
        Some(URL_SAFE_NO_PAD.encode([start, &nonce, &sealed].concat()))
    }

    fn decrypt<T>(
        &self,
        start: &[u8],
        bound: &[u8],
        text: &str,
        read: impl Fn(&[u8]) -> Option<T>,
    ) -> Option<T> {
        let bytes = URL_SAFE_NO_PAD.decode(Some(text).filter(|text| text.len() <= TEXT_BYTES_MAX)?).ok()?;
        let (nonce, sealed) = bytes.strip_prefix(start)?.split_first_chunk()?;
        read(
            self.0
                .open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(bound), &mut sealed.to_vec())
                .ok()?,
        )
    }

    pub fn seal(&self, token: &TokenText) -> Result<String, TokenError> {
        self.encrypt(&[LAYOUT], &[LAYOUT], token.encode()).ok_or(TokenError::NoRandomness)
    }

    /// Errors: `Forged` if the token was not encrypted with this key, `Expired` if it has expired at `now_ms`.
    pub(crate) fn open(&self, text: &str, now_ms: u64) -> Result<TokenText, TokenError> {
        self.decrypt(&[LAYOUT], &[LAYOUT], text, TokenText::decode)
            .ok_or(TokenError::Forged)?
            .unless_expired(now_ms)
    }

    /// Seals what else a client holds for the gateway. It opens only with the same `bound`, which says what it is and whose.
    pub fn encrypt_value(&self, bound: &str, value: &impl serde::Serialize) -> Option<String> {
        self.encrypt(&[], bound.as_bytes(), serde_json::to_vec(value).ok()?)
            .filter(|text| text.len() <= TEXT_BYTES_MAX)
    }

    pub fn decrypt_value<T: serde::de::DeserializeOwned>(&self, bound: &str, text: &str) -> Option<T> {
        self.decrypt(&[], bound.as_bytes(), text, |plain| serde_json::from_slice(plain).ok())
    }
}

impl dyn SessionControl {
    /// Returns the key that encrypts session tokens. `None` until the cluster is formed.
    pub fn token_key(&self) -> Option<TokenKey> {
        self.session_key().and_then(TokenKey::new)
    }
}

impl TokenText {
    pub(crate) fn unless_expired(self, now_ms: u64) -> Result<Self, TokenError> {
        if now_ms >= self.expires_at_ms { Err(TokenError::Expired) } else { Ok(self) }
    }

    fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(160);
        out.extend_from_slice(&self.session.0);
        out.extend_from_slice(&self.home.0.to_be_bytes());
        out.extend_from_slice(&self.issued_at_ms.to_be_bytes());
        out.extend_from_slice(&self.expires_at_ms.to_be_bytes());
        out.push(self.version.number());
        out.push(self.capabilities.bits());
        let texts = [
            self.tenant.as_str(),
            self.identity.tenant.as_str(),
            self.identity.principal.as_str(),
            self.identity.key_text(),
        ];
        for text in texts {
            // Identifiers are at most 128 bytes long.
            out.push(u8::try_from(text.len()).unwrap_or(u8::MAX));
            out.extend_from_slice(text.as_bytes());
        }
        out.extend(self.identity.agent.iter().flat_map(|agent| agent.as_str().bytes()));
        out
    }

    fn decode(mut bytes: &[u8]) -> Option<Self> {
        let input = &mut bytes;
        let session = McpSessionId(take::<16>(input)?);
        let home = NodeId(u64::from_be_bytes(take(input)?));
        let issued_at_ms = u64::from_be_bytes(take(input)?);
        let expires_at_ms = u64::from_be_bytes(take(input)?);
        let [version] = take(input)?;
        let [capabilities] = take(input)?;
        let tenant = TenantId::new(take_text(input)?).ok()?;
        let identity = Identity {
            tenant: TenantId::new(take_text(input)?).ok()?,
            principal: PrincipalId::new(take_text(input)?).ok()?,
            key: Some(ApiKeyId::new(take_text(input)?).ok()?),
            mfa: false,
            agent: if input.is_empty() {
                None
            } else {
                Some(AgentId::new(str::from_utf8(input).ok()?).ok()?)
            },
        };
        let version = Version::from_number(version)?;
        let capabilities = ClientCapabilities::from_bits(capabilities);
        Some(Self { session, identity, tenant, home, version, capabilities, issued_at_ms, expires_at_ms })
    }
}

fn take<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    let (taken, rest) = input.split_first_chunk::<N>()?;
    *input = rest;
    Some(*taken)
}

fn take_text<'a>(input: &mut &'a [u8]) -> Option<&'a str> {
    let [len] = take(input)?;
    let (taken, rest) = input.split_at_checked(usize::from(len))?;
    *input = rest;
    std::str::from_utf8(taken).ok()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn token() -> TokenText {
        TokenText {
            session: McpSessionId([7; 16]),
            identity: Identity {
                tenant: TenantId::new("acme").unwrap(),
                principal: PrincipalId::new("ann@acme.example").unwrap(),
                key: ApiKeyId::new("k1").ok(),
                mfa: false,
                agent: None,
            },
            tenant: TenantId::new("acme").unwrap(),
            home: NodeId(3),
            version: Version::V2025_06_18,
            capabilities: ClientCapabilities::from_bits(5),
            issued_at_ms: 1_000,
            expires_at_ms: 2_000,
        }
    }

    #[test]
    fn token_can_be_opened_until_it_expires() {
        let key = TokenKey::new([1; 32]).unwrap();
        let text = key.seal(&token()).unwrap();
        assert!(text.bytes().all(|b| b.is_ascii_graphic()));
        assert_eq!(key.open(&text, 1_999), Ok(token()));
        assert_eq!(key.open(&text, 2_000), Err(TokenError::Expired));
        assert_ne!(text, key.seal(&token()).unwrap(), "the nonce is fresh");
    }

    #[test]
    fn token_keeps_its_agent() {
        let (key, mut token) = (TokenKey::new([1; 32]).unwrap(), token());
        token.identity.agent = Some(AgentId::named(&"a".repeat(999)));
        assert_eq!(key.open(&key.seal(&token).unwrap(), 0), Ok(token));
    }

    #[test]
    fn changed_or_foreign_tokens_are_forged() {
        let key = TokenKey::new([1; 32]).unwrap();
        let text = key.seal(&token()).unwrap();
        assert_eq!(TokenKey::new([2; 32]).unwrap().open(&text, 0), Err(TokenError::Forged));
        let bytes = URL_SAFE_NO_PAD.decode(&text).unwrap();
        for at in 0..bytes.len() {
            let mut forged = bytes.clone();
            forged[at] ^= 1;
            assert_eq!(key.open(&URL_SAFE_NO_PAD.encode(&forged), 0), Err(TokenError::Forged), "byte {at}");
            assert_eq!(
                key.open(&URL_SAFE_NO_PAD.encode(&bytes[..at]), 0),
                Err(TokenError::Forged),
                "cut at {at}"
            );
        }
        assert_eq!(key.open(&"A".repeat(TEXT_BYTES_MAX + 1), 0), Err(TokenError::Forged));
    }
}
