//! The page token of a list of cost records: the position of the next record to read. That may be a record which the
//! caller must not see, so the position is encrypted. Its MAC serves as the nonce, as in SIV.

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{hex, secret};
use subtle::ConstantTimeEq as _;

use crate::ports::View;

const TAG_BYTES: usize = 16;

/// The colon separates these texts from the secrets that are hashed under the same key.
fn mac(view: &View, purpose: &str, bytes: &[u8]) -> Option<[u8; 32]> {
    let key = &view.state.cluster.as_ref()?.key_hash_key;
    Some(secret::mac(key, &format!("cost page {purpose}:{}", hex::encode(bytes))).0)
}

/// Encrypts or decrypts up to 32 bytes.
fn masked(view: &View, tag: &[u8], bytes: &[u8]) -> Option<Vec<u8>> {
    Some(bytes.iter().zip(mac(view, "mask", tag)?).map(|(byte, mask)| byte ^ mask).collect())
}

pub(super) fn seal(view: &View, next: CostPosition) -> Option<String> {
    let plain = [
        next.at.0.to_be_bytes().as_slice(),
        next.index.0.to_be_bytes().as_slice(),
        next.part.to_be_bytes().as_slice(),
    ]
    .concat();
    let digest = mac(view, "tag", &plain)?;
    let tag = digest.get(..TAG_BYTES)?;
    Some(format!("{}{}", hex::encode(tag), hex::encode(&masked(view, tag, &plain)?)))
}

/// Returns `None` unless [`seal`] wrote the token.
pub(super) fn open(view: &View, token: &str) -> Option<CostPosition> {
    let bytes = hex::decode(token)?;
    let (tag, encrypted) = bytes.split_at_checked(TAG_BYTES)?;
    let plain = masked(view, tag, encrypted)?;
    let (at, rest) = plain.split_first_chunk::<8>()?;
    let (index, part) = rest.split_first_chunk::<8>()?;
    let next = CostPosition {
        at: TimestampMs(u64::from_be_bytes(*at)),
        index: AuditIndex(u64::from_be_bytes(*index)),
        part: u32::from_be_bytes(part.try_into().ok()?),
    };
    bool::from(seal(view, next)?.as_bytes().ct_eq(token.as_bytes())).then_some(next)
}
