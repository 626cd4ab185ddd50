//! Encrypts personal data under a key for each person, and wraps these keys under a generation's key.
//!
//! A slot is encrypted under a key derived from the person's key and the commitment. The commitment is an HMAC under
//! the person's key of a random salt of 16 bytes and the fields. So a derived key never encrypts twice, equal data
//! gives different slots, and a slot can be decrypted to one content only.
//!
//! The plain bytes are the salt, then for each field its name and its value, each preceded by its length (4 bytes,
//! big-endian). The associated data, for both encryption and commitment, is the key's id and the number of the part.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::{hmac, rand};
use only1mcp_domain::ids::{Digest, PrincipalId, SubjectKeyId, TenantId};
use only1mcp_domain::model::{EncryptedSlot, SlotPart, WrappedKey};
use only1mcp_storage::Key32;
use zeroize::Zeroizing;

use crate::provider::KeyError;
use crate::wrap;

const SALT_BYTES: usize = 16;
const NAME: &str = "the person's key";

fn wrong(detail: &str) -> KeyError {
    KeyError::Wrong { provider: NAME, detail: detail.to_owned() }
}

/// Creates a person's key with a new id.
pub fn new_subject_key() -> Result<(SubjectKeyId, Key32), KeyError> {
    let failed = |_| wrong("the system's random source failed");
    let mut id = [0; 16];
    rand::fill(&mut id).map_err(failed)?;
    Ok((SubjectKeyId(id), wrap::random_key().map_err(failed)?))
}

/// Creates the key of a new generation.
pub fn new_generation_key() -> Result<Key32, KeyError> {
    wrap::random_key().map_err(|_| wrong("the system's random source failed"))
}

/// Returns a check value that identifies a generation's key without revealing it.
pub fn generation_check(key: &Key32) -> Digest {
    Digest(mac(key, &[b"only1mcp generation 1"]))
}

/// Encodes whose key it is, and the generation that wraps it.
fn context(tenant: &TenantId, principal: &PrincipalId, id: SubjectKeyId, generation: u32) -> Vec<u8> {
    let mut out = generation.to_be_bytes().to_vec();
    out.extend(id.0);
    out.extend_from_slice(tenant.as_str().as_bytes());
    out.push(0);
    out.extend_from_slice(principal.as_str().as_bytes());
    out
}

/// A person's key as its generation wraps it: plain, or, in a tenant whose data stays in a region, wrapped by that
/// tenant's key. So every node can wrap it for the next generation, but only nodes of the region can open it.
pub struct Inner(Zeroizing<Vec<u8>>);

impl Inner {
    /// Prepares a person's key for wrapping. `tenant` is the key of the person's tenant, if that has one.
    pub fn new(
        tenant: Option<&Key32>,
        whose: (&TenantId, &PrincipalId),
        (id, key): (SubjectKeyId, &Key32),
    ) -> Result<Self, KeyError> {
        let Some(by) = tenant else { return Ok(Self(Zeroizing::new(key.bytes().to_vec()))) };
        let bytes = wrap::wrap(by, key, &context(whose.0, whose.1, id, 0));
        Ok(Self(Zeroizing::new(bytes.map_err(|_| wrong("it could not be wrapped"))?)))
    }

    /// Opens the person's key.
    /// Errors: `Wrong` also for another tenant's key, for a missing one, and for one that is not needed.
    pub fn open(
        &self,
        tenant: Option<&Key32>,
        whose: (&TenantId, &PrincipalId),
        id: SubjectKeyId,
    ) -> Result<Key32, KeyError> {
        let opened = match tenant {
            None => wrap::key_from_bytes(&self.0),
            Some(by) => wrap::unwrap(by, &self.0, &context(whose.0, whose.1, id, 0)),
        };
        opened.map_err(|_| wrong("it was wrapped by another tenant's key, or changed"))
    }
}

/// Wraps a person's key under a generation key.
pub fn wrap_subject(
    (generation, by): (u32, &Key32),
    (tenant, principal): (&TenantId, &PrincipalId),
    (id, key): (SubjectKeyId, &Inner),
) -> Result<WrappedKey, KeyError> {
    let bytes = wrap::wrap_bytes(by, &key.0, &context(tenant, principal, id, generation));
    let bytes = bytes.map_err(|_| wrong("it could not be wrapped"))?;
    Ok(WrappedKey { id, generation, bytes })
}

/// Unwraps a person's key.
/// Errors: `Wrong` also for another person or another generation's key.
pub fn unwrap_subject(
    by: &Key32,
    (tenant, principal): (&TenantId, &PrincipalId),
    key: &WrappedKey,
) -> Result<Inner, KeyError> {
    wrap::unwrap_bytes(by, &key.bytes, &context(tenant, principal, key.id, key.generation))
        .map(Inner)
        .map_err(|_| wrong("it was wrapped by another generation, or changed"))
}

fn mac(key: &Key32, parts: &[&[u8]]) -> [u8; 32] {
    let mut context = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, key.bytes()));
    parts.iter().for_each(|part| context.update(part));
    context.sign().as_ref().first_chunk::<32>().copied().unwrap_or_default()
}

fn associated(id: SubjectKeyId, part: SlotPart) -> [u8; 17] {
    let mut out = [part.number(); 17];
    if let Some(name) = out.first_chunk_mut::<16>() {
        *name = id.0;
    }
    out
}

fn commitment(key: &Key32, aad: &[u8], plain: &[u8]) -> Digest {
    Digest(mac(key, &[b"only1mcp slot 1", aad, plain]))
}

fn cipher(key: &Key32, commitment: &Digest) -> Result<LessSafeKey, KeyError> {
    let mut derived = mac(key, &[b"only1mcp slot key 1", &commitment.0]);
    let derived = Key32::take(&mut derived);
    let key = UnboundKey::new(&AES_256_GCM, derived.bytes()).map_err(|_| wrong("no key could be derived"))?;
    Ok(LessSafeKey::new(key))
}

fn push(out: &mut Vec<u8>, text: &str) {
    let length = u32::try_from(text.len()).unwrap_or(u32::MAX);
    out.extend(length.to_be_bytes());
    out.extend(text.bytes().take(usize::try_from(length).unwrap_or(usize::MAX)));
}

/// Encrypts `fields`, each a name and a value.
pub fn seal_slot(
    key: (SubjectKeyId, &Key32),
    part: SlotPart,
    fields: &[(&str, &str)],
) -> Result<EncryptedSlot, KeyError> {
    let mut salt = [0; SALT_BYTES];
    rand::fill(&mut salt).map_err(|_| wrong("the system's random source failed"))?;
    seal_with_salt(salt, key, part, fields)
}

/// Like [`seal_slot`], but equal fields give equal slots under one key. It reveals only that: the cipher's key is derived
/// from a MAC of the plaintext, as in SIV modes.
pub fn seal_slot_deterministic(
    key: (SubjectKeyId, &Key32),
    part: SlotPart,
    fields: &[(&str, &str)],
) -> Result<EncryptedSlot, KeyError> {
    seal_with_salt([0; SALT_BYTES], key, part, fields)
}

fn seal_with_salt(
    salt: [u8; SALT_BYTES],
    (id, key): (SubjectKeyId, &Key32),
    part: SlotPart,
    fields: &[(&str, &str)],
) -> Result<EncryptedSlot, KeyError> {
    let mut plain = Zeroizing::new(salt.to_vec());
    for (name, value) in fields {
        push(&mut plain, name);
        push(&mut plain, value);
    }
    let aad = associated(id, part);
    let commitment = commitment(key, &aad, &plain);
    let mut ciphertext = plain.to_vec();
    cipher(key, &commitment)?
        .seal_in_place_append_tag(zero_nonce(), Aad::from(aad), &mut ciphertext)
        .map_err(|_| wrong("encryption failed"))?;
    Ok(EncryptedSlot { key: id, commitment, ciphertext })
}

/// Decrypts the fields of a slot.
/// Errors: `Wrong` for another key or part, and for a slot that was changed.
pub fn open_slot(
    key: &Key32,
    part: SlotPart,
    slot: &EncryptedSlot,
) -> Result<Vec<(String, String)>, KeyError> {
    let changed = || wrong("the data was changed, or belongs to another key");
    let aad = associated(slot.key, part);
    let mut plain = Zeroizing::new(slot.ciphertext.clone());
    let opened = cipher(key, &slot.commitment)?
        .open_in_place(zero_nonce(), Aad::from(aad), &mut plain)
        .map_err(|_| changed())?;
    if commitment(key, &aad, opened) != slot.commitment {
        return Err(changed());
    }
    let mut rest = opened.get(SALT_BYTES..).ok_or_else(changed)?;
    let mut out = Vec::new();
    while !rest.is_empty() {
        let (name, after) = text(rest).ok_or_else(changed)?;
        let (value, after) = text(after).ok_or_else(changed)?;
        out.push((name, value));
        rest = after;
    }
    Ok(out)
}

fn text(bytes: &[u8]) -> Option<(String, &[u8])> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    let (text, rest) = rest.split_at_checked(usize::try_from(u32::from_be_bytes(*length)).ok()?)?;
    Some((std::str::from_utf8(text).ok()?.to_owned(), rest))
}

/// Returns a constant nonce, because each derived key encrypts only one plaintext.
fn zero_nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn whose() -> (TenantId, PrincipalId) {
        (TenantId::new("acme").unwrap(), PrincipalId::new("ann@example.com").unwrap())
    }

    #[test]
    fn slot_opens_only_under_its_key_and_part() {
        let (id, key) = new_subject_key().unwrap();
        let fields = [("ip_address", "10.1.2.3"), ("user_agent", "")];
        let slot = seal_slot((id, &key), SlotPart::Context, &fields).unwrap();
        let open = |key: &Key32, part, slot: &EncryptedSlot| open_slot(key, part, slot);
        let opened = open(&key, SlotPart::Context, &slot).unwrap();
        assert_eq!(opened, fields.map(|(name, value)| (name.to_owned(), value.to_owned())));
        let again = seal_slot((id, &key), SlotPart::Context, &fields).unwrap();
        assert_ne!(again, slot, "equal data must not look equal");
        let stable =
            |value| seal_slot_deterministic((id, &key), SlotPart::Secrets, &[("id", value)]).unwrap();
        assert_eq!(stable("a"), stable("a"));
        assert_ne!(stable("a").ciphertext[..SALT_BYTES], stable("b").ciphertext[..SALT_BYTES]);
        assert_eq!(open(&key, SlotPart::Secrets, &stable("a")).unwrap()[0].1, "a");
        assert!(!slot.ciphertext.windows(8).any(|window| window == b"10.1.2.3"));
        let (other_id, other) = new_subject_key().unwrap();
        assert!(open(&other, SlotPart::Context, &slot).is_err());
        assert!(open(&key, SlotPart::After, &slot).is_err(), "another part");
        assert!(open(&key, SlotPart::Context, &EncryptedSlot { key: other_id, ..slot.clone() }).is_err());
        let commitment = Digest([7; 32]);
        assert!(open(&key, SlotPart::Context, &EncryptedSlot { commitment, ..slot.clone() }).is_err());
        let swapped = EncryptedSlot { ciphertext: again.ciphertext.clone(), ..slot.clone() };
        assert!(open(&key, SlotPart::Context, &swapped).is_err());
        for at in 0..slot.ciphertext.len() {
            let mut changed = slot.clone();
            changed.ciphertext[at] ^= 1;
            assert!(open(&key, SlotPart::Context, &changed).is_err(), "byte {at}");
        }
        let cut = EncryptedSlot { ciphertext: slot.ciphertext[..20].to_vec(), ..slot };
        assert!(open(&key, SlotPart::Context, &cut).is_err());
    }

    #[test]
    fn persons_key_is_bound_to_person_and_generation() {
        let (tenant, ann) = whose();
        let bob = PrincipalId::new("bob").unwrap();
        let (by, newer) = (new_generation_key().unwrap(), new_generation_key().unwrap());
        let (id, key) = new_subject_key().unwrap();
        let inner = |id, key| Inner::new(None, (&tenant, &ann), (id, key)).unwrap();
        let wrapped = wrap_subject((3, &by), (&tenant, &ann), (id, &inner(id, &key))).unwrap();
        let opened = unwrap_subject(&by, (&tenant, &ann), &wrapped).unwrap();
        assert_eq!(opened.open(None, (&tenant, &ann), id).unwrap(), key);
        assert!(unwrap_subject(&newer, (&tenant, &ann), &wrapped).is_err());
        assert!(unwrap_subject(&by, (&tenant, &bob), &wrapped).is_err());
        let moved = WrappedKey { generation: 4, ..wrapped.clone() };
        assert!(unwrap_subject(&by, (&tenant, &ann), &moved).is_err());
        for at in 0..wrapped.bytes.len() {
            let mut changed = wrapped.clone();
            changed.bytes[at] ^= 1;
            assert!(unwrap_subject(&by, (&tenant, &ann), &changed).is_err(), "byte {at}");
            let cut = WrappedKey { bytes: wrapped.bytes[..at].to_vec(), ..wrapped.clone() };
            assert!(unwrap_subject(&by, (&tenant, &ann), &cut).is_err(), "cut at {at}");
        }
        // Neither another key of the same person, nor the wrapped key of the generation before, can take its place.
        let (other_id, other) = new_subject_key().unwrap();
        let swapped = wrap_subject((3, &by), (&tenant, &ann), (other_id, &inner(other_id, &other))).unwrap();
        let swapped = WrappedKey { id, ..swapped };
        assert!(unwrap_subject(&by, (&tenant, &ann), &swapped).is_err());
        let rewrapped = wrap_subject((4, &newer), (&tenant, &ann), (id, &inner(id, &key))).unwrap();
        let replayed = WrappedKey { bytes: wrapped.bytes.clone(), ..rewrapped };
        assert!(unwrap_subject(&newer, (&tenant, &ann), &replayed).is_err());
        assert_ne!(generation_check(&by), generation_check(&newer));
        assert_eq!(generation_check(&by), generation_check(&by));
    }

    /// A node in another region wraps it for the next generation without ever seeing the plain key.
    #[test]
    fn regional_persons_key_needs_the_tenants_key() {
        let (tenant, ann) = whose();
        let whose = (&tenant, &ann);
        let (old, next) = (new_generation_key().unwrap(), new_generation_key().unwrap());
        let (of_tenant, of_another) = (new_generation_key().unwrap(), new_generation_key().unwrap());
        let (id, key) = new_subject_key().unwrap();
        let inner = Inner::new(Some(&of_tenant), whose, (id, &key)).unwrap();
        let first = wrap_subject((1, &old), whose, (id, &inner)).unwrap();
        let carried = unwrap_subject(&old, whose, &first).unwrap();
        assert!(!carried.0.windows(32).any(|window| window == key.bytes()));
        let second = wrap_subject((2, &next), whose, (id, &carried)).unwrap();
        let opened = unwrap_subject(&next, whose, &second).unwrap();
        assert_eq!(opened.open(Some(&of_tenant), whose, id).unwrap(), key);
        assert!(opened.open(Some(&of_another), whose, id).is_err());
        assert!(opened.open(None, whose, id).is_err());
        let bob = PrincipalId::new("bob").unwrap();
        assert!(opened.open(Some(&of_tenant), (&tenant, &bob), id).is_err());
        // A key that is not wrapped by a tenant's key is refused where one is required.
        let plain = Inner::new(None, whose, (id, &key)).unwrap();
        assert!(plain.open(Some(&of_tenant), whose, id).is_err());
    }
}
