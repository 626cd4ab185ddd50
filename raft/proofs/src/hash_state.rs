//! Serde adapters for hashes that are not finished yet. Their state is written as hexadecimal text.

use only1mcp_domain::hex;
use serde::de::Error as _;
use serde::{Deserialize as _, Deserializer, Serializer};

fn restore<'de, D: Deserializer<'de>, T>(input: D, read: fn(&[u8]) -> Option<T>) -> Result<T, D::Error> {
    let bytes = hex::decode(&String::deserialize(input)?);
    bytes.and_then(|bytes| read(&bytes)).ok_or_else(|| D::Error::custom("invalid hash state"))
}

pub(crate) mod sha256 {
    use sha2::Sha256;
    use sha2::digest::common::hazmat::SerializableState;

    use super::{Deserializer, Serializer, hex, restore};

    pub(crate) fn serialize<S: Serializer>(hasher: &Sha256, out: S) -> Result<S::Ok, S::Error> {
        out.serialize_str(&hex::encode(&SerializableState::serialize(hasher)))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(input: D) -> Result<Sha256, D::Error> {
        restore(input, |bytes| <Sha256 as SerializableState>::deserialize(bytes.try_into().ok()?).ok())
    }
}

pub(crate) mod sha3 {
    use only1mcp_domain::hash::Sha3;

    use super::{Deserializer, Serializer, hex, restore};

    pub(crate) fn serialize<S: Serializer>(hasher: &Sha3, out: S) -> Result<S::Ok, S::Error> {
        out.serialize_str(&hex::encode(&hasher.save()))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(input: D) -> Result<Sha3, D::Error> {
        restore(input, Sha3::restore)
    }
}
