//! A location in a bucket.

use anyhow::{Context as _, ensure};
use object_store::path::Path;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BucketUrl {
    pub bucket: String,
    pub prefix: Path,
}

impl BucketUrl {
    /// Parses `s3://BUCKET/PREFIX`. The prefix is optional.
    pub fn parse(url: &str) -> anyhow::Result<Self> {
        let place = url.strip_prefix("s3://").unwrap_or_default();
        let (bucket, prefix) = place.split_once('/').unwrap_or((place, ""));
        ensure!(!bucket.is_empty(), "{url} names no bucket: write s3://BUCKET/PREFIX");
        let prefix =
            Path::parse(prefix.trim_end_matches('/')).with_context(|| format!("{url}: the prefix"))?;
        Ok(Self { bucket: bucket.to_owned(), prefix })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_needs_a_bucket_and_a_valid_prefix() {
        let parsed = |url| BucketUrl::parse(url).map(|url| (url.bucket, url.prefix.to_string())).ok();
        assert_eq!(parsed("s3://audit/eu/prod/"), Some(("audit".into(), "eu/prod".into())));
        assert_eq!(parsed("s3://audit"), Some(("audit".into(), String::new())));
        for wrong in ["audit/eu", "s3://", "s3:///eu", "https://audit/eu", "s3://audit/a/../b"] {
            assert_eq!(parsed(wrong), None, "{wrong}");
        }
    }
}
