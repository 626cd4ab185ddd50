//! Transfers a generation key between members, encrypted end to end for the requester.
//!
//! The requester generates an X25519 key pair for one request and signs the public key with the node's signing key
//! ([`question`]). The responder verifies the signature and generates a pair too. The generation key is wrapped under
//! a key that HKDF derives from the shared secret, bound to the request. Both pairs are then dropped. This gives
//! forward secrecy: a recorded response cannot be decrypted later, even with the nodes' certificates or signing keys.
//!
//! A response is the responder's public key (32 bytes) and the wrapped key, as in `wrap.rs`.

use aws_lc_rs::agreement::{EphemeralPrivateKey, UnparsedPublicKey, X25519, agree_ephemeral};
use aws_lc_rs::hkdf;
use aws_lc_rs::rand::SystemRandom;
use only1mcp_domain::ids::NodeId;
use only1mcp_storage::Key32;

use crate::provider::KeyError;
use crate::wrap;

const NAME: &str = "the member";
const PUBLIC_BYTES: usize = 32;

fn wrong(detail: &str) -> KeyError {
    KeyError::Wrong { provider: NAME, detail: detail.to_owned() }
}

/// A request of one member to another for a generation key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Handover {
    pub from: NodeId,
    pub to: NodeId,
    pub generation: u32,
}

/// The requester's state for one request, with its private key.
pub struct KeyRequester {
    handover: Handover,
    private: EphemeralPrivateKey,
    public: Vec<u8>,
}

/// Returns the bytes that the requester signs.
pub fn question(handover: &Handover, public: &[u8]) -> Vec<u8> {
    let mut out = b"only1mcp fetch generation 1".to_vec();
    out.extend(handover.from.0.to_be_bytes());
    out.extend(handover.to.0.to_be_bytes());
    out.extend(handover.generation.to_be_bytes());
    out.extend_from_slice(public);
    out
}

fn pair() -> Result<(EphemeralPrivateKey, Vec<u8>), KeyError> {
    let private = EphemeralPrivateKey::generate(&X25519, &SystemRandom::new());
    let private = private.map_err(|_| wrong("the system's random source failed"))?;
    let public = private.compute_public_key().map_err(|_| wrong("no key pair could be made"))?;
    Ok((private, public.as_ref().to_vec()))
}

struct KeyBytes;

impl hkdf::KeyType for KeyBytes {
    fn len(&self) -> usize {
        32
    }
}

fn agreed(private: EphemeralPrivateKey, theirs: &[u8], context: &[u8]) -> Result<Key32, KeyError> {
    let failed = || wrong("its public key is invalid");
    let theirs = UnparsedPublicKey::new(&X25519, theirs);
    agree_ephemeral(private, theirs, failed(), |secret| {
        let mut key = [0; 32];
        let extracted = hkdf::Salt::new(hkdf::HKDF_SHA256, b"only1mcp handover 1").extract(secret);
        let expanded = extracted.expand(&[context], KeyBytes).and_then(|okm| okm.fill(&mut key));
        expanded.map(|()| Key32::take(&mut key)).map_err(|_| failed())
    })
}

fn context(handover: &Handover, asker: &[u8], answerer: &[u8]) -> Vec<u8> {
    [question(handover, asker).as_slice(), answerer].concat()
}

impl KeyRequester {
    pub fn new(handover: Handover) -> Result<Self, KeyError> {
        let (private, public) = pair()?;
        Ok(Self { handover, private, public })
    }

    /// Returns the public key that is sent with the request, signed in [`question`].
    pub fn public(&self) -> &[u8] {
        &self.public
    }

    /// Decrypts the key in the answer to this request.
    /// Errors: `Wrong` for the answer to another request, and for one that was changed.
    pub fn open(self, answer: &[u8]) -> Result<Key32, KeyError> {
        let (theirs, wrapped) =
            answer.split_at_checked(PUBLIC_BYTES).ok_or_else(|| wrong("its answer is truncated"))?;
        let context = context(&self.handover, &self.public, theirs);
        let outer = agreed(self.private, theirs, &context)?;
        wrap::unwrap(&outer, wrapped, &context)
            .map_err(|_| wrong("its answer was changed, or belongs to another request"))
    }
}

/// Encrypts `key` for the member that sent `public` with this request.
pub fn hand_over(handover: &Handover, public: &[u8], key: &Key32) -> Result<Vec<u8>, KeyError> {
    let (private, own) = pair()?;
    let context = context(handover, public, &own);
    let outer = agreed(private, public, &context)?;
    let wrapped = wrap::wrap(&outer, key, &context).map_err(|_| wrong("the key cannot be wrapped"))?;
    Ok([own, wrapped].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    const ASKED: Handover = Handover { from: NodeId(3), to: NodeId(1), generation: 2 };

    fn key() -> Key32 {
        Key32::take(&mut [7; 32])
    }

    #[test]
    fn key_opens_only_for_the_asker_and_its_request() {
        let asking = KeyRequester::new(ASKED).unwrap();
        let answer = hand_over(&ASKED, asking.public(), &key()).unwrap();
        assert!(!answer.windows(32).any(|window| window == key().bytes()));
        assert_eq!(asking.open(&answer).unwrap(), key());
        // A replay: the same answer to another request of the same node.
        assert!(KeyRequester::new(ASKED).unwrap().open(&answer).is_err());
        for other in [
            Handover { from: NodeId(4), ..ASKED },
            Handover { to: NodeId(2), ..ASKED },
            Handover { generation: 3, ..ASKED },
        ] {
            let asking = KeyRequester::new(other).unwrap();
            let answer = hand_over(&ASKED, asking.public(), &key()).unwrap();
            assert!(asking.open(&answer).is_err(), "{other:?}");
        }
    }

    #[test]
    fn changed_or_cut_answer_gives_no_key() {
        let answered = || {
            let asking = KeyRequester::new(ASKED).unwrap();
            let answer = hand_over(&ASKED, asking.public(), &key()).unwrap();
            (asking, answer)
        };
        for at in 0..answered().1.len() {
            let (asking, mut answer) = answered();
            answer[at] ^= 1;
            assert!(asking.open(&answer).is_err(), "byte {at}");
            let (asking, answer) = answered();
            assert!(asking.open(&answer[..at]).is_err(), "cut at {at}");
        }
    }

    #[test]
    fn weak_public_keys_are_refused() {
        for bad in [vec![0; 32], vec![0; 31], Vec::new()] {
            assert!(hand_over(&ASKED, &bad, &key()).is_err(), "{bad:?}");
        }
    }
}
