//! The region of a key-encryption key in AWS KMS, and the key's name in each region.

/// A region, with the key to use there.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KmsRegion {
    pub region: String,
    /// Id, ARN or alias.
    pub key_id: String,
    /// The endpoint to use instead of the region's own.
    pub endpoint: Option<String>,
}

impl KmsRegion {
    /// Converts the key's ARN to this region, because KMS refuses an ARN of another one. This is possible for a
    /// multi-region key and for an alias.
    pub(crate) fn in_its_region(self) -> Self {
        let key_id = match key_in(&self.region, &self.key_id) {
            Some(key_id) => key_id,
            None => {
                tracing::warn!(
                    code = "KMS_KEY_ELSEWHERE",
                    key = self.key_id,
                    region = self.region,
                    "the key exists only in another region: name a multi-region key (mrk-…), or a key_id of that region"
                );
                self.key_id
            }
        };
        Self { key_id, ..self }
    }
}

/// Returns the key's own id from an id or ARN; `None` for an alias, whose key is unknown.
pub(crate) fn plain_id(key: &str) -> Option<&str> {
    if key.contains("alias/") { None } else { key.rsplit('/').next() }
}

pub(crate) fn arn_region(key: &str) -> Option<&str> {
    key.strip_prefix("arn:")?.split(':').nth(2)
}

/// Returns the name of the key `known_as` in `region`; `None` if the key does not exist there.
pub(crate) fn key_in(region: &str, known_as: &str) -> Option<String> {
    let Some(home) = arn_region(known_as).filter(|home| *home != region) else {
        return Some(known_as.to_owned());
    };
    let transferable = plain_id(known_as).is_none_or(|id| id.starts_with("mrk-"));
    transferable.then(|| known_as.replacen(&format!(":{home}:"), &format!(":{region}:"), 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_arn_is_converted_to_the_region() {
        let arn = |region: &str, name: &str| format!("arn:aws:kms:{region}:111122223333:{name}");
        for transferable in ["key/mrk-12", "alias/only1mcp"] {
            let here = arn("eu-central-1", transferable);
            assert_eq!(key_in("eu-central-1", &here), Some(here.clone()));
            assert_eq!(key_in("eu-west-1", &here), Some(arn("eu-west-1", transferable)));
        }
        assert_eq!(key_in("eu-west-1", &arn("eu-central-1", "key/12")), None);
        for without_region in ["mrk-12", "12", "alias/only1mcp"] {
            assert_eq!(key_in("eu-west-1", without_region).as_deref(), Some(without_region));
        }
        let place = |key_id: String| KmsRegion { region: "eu-west-1".into(), key_id, endpoint: None };
        let moved = place(arn("eu-central-1", "key/mrk-12")).in_its_region();
        assert_eq!(moved.key_id, arn("eu-west-1", "key/mrk-12"));
        let stays = place(arn("eu-central-1", "key/12"));
        assert_eq!(stays.clone().in_its_region(), stays);
    }
}
