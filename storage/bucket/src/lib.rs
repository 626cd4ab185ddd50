//! Access to S3 and compatible stores, for backups and for the archive of old segments.
//!
//! It moves bytes and never interprets them. `access.rs` finds credentials, region and endpoint, `url.rs` parses
//! `s3://BUCKET/PREFIX`, and `archive.rs` is the archive.

mod access;
mod archive;
mod url;

pub use access::find as find_access;
pub use archive::S3Archive;
pub use url::BucketUrl;
