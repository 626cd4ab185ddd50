//! Access to S3 and compatible stores, for backups and for the archive of old segments.
//!
//! It moves bytes and never interprets them. `access.rs` finds credentials, region and endpoint, `url.rs` parses
//! `s3://BUCKET/PREFIX`, `transport.rs` sends the requests, and `archive.rs` is the archive.

mod access;
mod archive;
#[cfg(test)]
mod tests;
mod transport;
mod url;

pub use access::{find as find_access, open as open_bucket};
pub use archive::S3Archive;
pub use transport::Timeouts;
pub use url::BucketUrl;
