//! Finds the KMS keys that were created for a key ring, by their tags. KMS cannot search by tags, so all keys of a
//! region are read.

use aws_sdk_kms::Client;
use aws_sdk_kms::error::ProvideErrorMetadata as _;
use aws_sdk_kms::types::Tag;

use crate::context::KeyContext;
use crate::kms_errors::{NAME, key_error};
use crate::kms_region::KmsRegion;
use crate::provider::{DedicatedKey, KeyError, Purpose};

/// The number of keys in one answer.
const KEYS_PER_PAGE: i32 = 1_000;
/// The maximum number of answers to read, enough for all keys that an account may have in a region.
const PAGES_MAX: usize = 100;

/// Lists the dedicated keys of `ring`, without those whose deletion is scheduled.
/// Errors: `Refused` when there are keys, but no tags may be read.
pub(crate) async fn list_for_ring(
    place: &KmsRegion,
    client: &Client,
    ring: [u8; 16],
) -> Result<Vec<DedicatedKey>, KeyError> {
    let mut made = Vec::new();
    let (mut read, mut hidden) = (0_usize, None);
    let mut marker = None;
    for _ in 0..PAGES_MAX {
        let page = client.list_keys().limit(KEYS_PER_PAGE).set_marker(marker).send().await;
        let page = page.map_err(|error| key_error(place, &error))?;
        for key in page.keys().iter().filter_map(|key| key.key_arn()) {
            match tags(place, client, key).await {
                Ok(tags) => {
                    read = read.saturating_add(1);
                    if let Some(id) = id_from_tags(&tags, ring)
                        && let Some(made_ms) = created_ms(place, client, key).await?
                    {
                        made.push(DedicatedKey { key: key.to_owned(), id, made_ms });
                    }
                }
                // This key belongs to others and its tags may not be read, or it was deleted meanwhile.
                Err(error @ KeyError::Refused { .. }) => hidden = Some(error),
                Err(error) => return Err(error),
            }
        }
        marker = page.next_marker().filter(|_| page.truncated()).map(str::to_owned);
        if marker.is_none() {
            break;
        }
    }
    match hidden {
        Some(error) if read == 0 => Err(error),
        _ => Ok(made),
    }
}

/// Returns the tags of a key. One answer holds more tags than a key may have.
async fn tags(place: &KmsRegion, client: &Client, key: &str) -> Result<Vec<Tag>, KeyError> {
    let answer = client.list_resource_tags().key_id(key).send().await;
    let answer = answer.map_err(|error| key_error(place, &error))?;
    Ok(answer.tags.unwrap_or_default())
}

/// Returns the id of the key in `ring` that the tags name, as set from [`KeyContext::pairs`]; `None` for any other key.
fn id_from_tags(tags: &[Tag], ring: [u8; 16]) -> Option<u32> {
    let tag_value = |name: &str| tags.iter().find(|tag| tag.tag_key() == name).map(Tag::tag_value);
    let id = tag_value("only1mcp:key")?.parse().ok()?;
    let context =
        KeyContext { cluster: String::new(), node: String::new(), ring, id, purpose: Purpose::Generation };
    let pairs = context.pairs();
    let same = |name: &'static str| tag_value(name) == pairs.get(name).map(String::as_str);
    ["only1mcp:ring", "only1mcp:purpose", "only1mcp:key"].into_iter().all(same).then_some(id)
}

/// Returns when the key was created; `None` if it does not exist or its deletion is scheduled. Units: milliseconds
/// since the epoch.
pub(crate) async fn created_ms(
    place: &KmsRegion,
    client: &Client,
    key: &str,
) -> Result<Option<u64>, KeyError> {
    match client.describe_key().key_id(key).send().await {
        Ok(answer) => {
            let metadata = answer.key_metadata.ok_or_else(|| KeyError::Wrong {
                provider: NAME,
                detail: "the answer describes no key".into(),
            })?;
            let made = metadata.creation_date.and_then(|date| date.to_millis().ok());
            let made_ms = made.and_then(|ms| u64::try_from(ms).ok()).unwrap_or_default();
            Ok(metadata.deletion_date.is_none().then_some(made_ms))
        }
        Err(error) if error.code() == Some("NotFoundException") => Ok(None),
        Err(error) => Err(key_error(place, &error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_is_identified_by_ring_and_purpose_tags() {
        let tagged = |context: &KeyContext| -> Vec<Tag> {
            let tag = |(name, value)| Tag::builder().tag_key(name).tag_value(value).build().unwrap();
            context.pairs().into_iter().map(tag).collect()
        };
        let right = KeyContext {
            cluster: "c".into(),
            node: "node-1".into(),
            ring: [7; 16],
            id: 3,
            purpose: Purpose::Generation,
        };
        assert_eq!(id_from_tags(&tagged(&right), [7; 16]), Some(3));
        assert_eq!(id_from_tags(&tagged(&right), [8; 16]), None);
        assert_eq!(id_from_tags(&tagged(&KeyContext { purpose: Purpose::Data, ..right }), [7; 16]), None);
        assert_eq!(id_from_tags(&[], [7; 16]), None);
    }
}
