//! Creates and deletes dedicated KMS keys, each of which wraps a single generation.

use aws_sdk_kms::Client;
use aws_sdk_kms::config::retry::RetryConfig;
use aws_sdk_kms::error::{ProvideErrorMetadata as _, SdkError};
use aws_sdk_kms::types::Tag;

use crate::context::KeyContext;
use crate::kms_errors::{NAME, key_error, unavailable, with_hint};
use crate::kms_region::KmsRegion;
use crate::provider::{CreateKeyError, KeyError};
use crate::tags::tag_value;

/// How long a KMS key waits for its deletion. This is the minimum that KMS allows.
const PENDING_DAYS: i32 = 7;

/// Checks that the region answers; any answer counts. This comes before a key is created there, so that a region that
/// is down cannot leave a key behind.
pub(crate) async fn check_reachable(place: &KmsRegion, client: &Client) -> Result<(), KeyError> {
    match client.describe_key().key_id(&place.key_id).send().await {
        Ok(_) | Err(SdkError::ServiceError(_)) => Ok(()),
        Err(error) => Err(key_error(place, &error)),
    }
}

/// Creates a KMS key for `context` only, and returns its ARN.
///
/// The request is not retried, because KMS would create another key each time. If KMS itself refuses, no key exists.
pub(crate) async fn create(
    place: &KmsRegion,
    client: &Client,
    context: &KeyContext,
) -> Result<String, CreateKeyError> {
    let mut request = client.create_key().description(format!(
        "only1mcp {} {}",
        context.purpose.name(),
        tag_value(&context.node)
    ));
    for (name, value) in context.pairs() {
        let tag = Tag::builder().tag_key(name).tag_value(tag_value(&value)).build();
        request = request.tags(tag.map_err(|error| unavailable(error.to_string()))?);
    }
    let once = aws_sdk_kms::config::Config::builder().retry_config(RetryConfig::disabled());
    let made = request.customize().config_override(once).send().await.map_err(|error| {
        let may_exist = !matches!(error, SdkError::ServiceError(_) | SdkError::ConstructionFailure(_));
        let hint = "a node makes a KMS key for each generation of personal keys: allow kms:CreateKey and kms:TagResource, or \
                    set `generation_keys: shared`";
        CreateKeyError { error: with_hint(key_error(place, &error), hint), may_exist }
    })?;
    let arn = made.key_metadata.and_then(|metadata| metadata.arn);
    arn.ok_or_else(|| CreateKeyError {
        error: KeyError::Wrong { provider: NAME, detail: "the answer names no key".into() },
        may_exist: true,
    })
}

/// Schedules a key's deletion. From then on it cannot be used; an administrator can cancel the deletion for a week.
/// Returns when the key is deleted, or 0 if it does not exist anymore. `is_new`: KMS may not know the key yet. Units:
/// milliseconds since the epoch.
pub(crate) async fn schedule_deletion(
    place: &KmsRegion,
    client: &Client,
    key: &str,
    is_new: bool,
) -> Result<u64, KeyError> {
    let asked = client.schedule_key_deletion().key_id(key).pending_window_in_days(PENDING_DAYS).send().await;
    let date = match asked {
        Ok(answer) => answer.deletion_date,
        Err(error) => match error.code() {
            Some("NotFoundException") if is_new => {
                return Err(unavailable(format!("{}: it does not know the new key {key} yet", place.region)));
            }
            Some("NotFoundException") => return Ok(0),
            // Its deletion is already scheduled, or it is still being created.
            Some("KMSInvalidStateException") => {
                let described = client.describe_key().key_id(key).send().await;
                let described = described.map_err(|error| key_error(place, &error))?;
                let date = described.key_metadata.and_then(|metadata| metadata.deletion_date);
                Some(date.ok_or_else(|| key_error(place, &error))?)
            }
            _ => return Err(key_error(place, &error)),
        },
    };
    let ms = date.and_then(|date| date.to_millis().ok()).and_then(|ms| u64::try_from(ms).ok());
    ms.ok_or_else(|| KeyError::Wrong { provider: NAME, detail: "the answer has no deletion date".into() })
}
