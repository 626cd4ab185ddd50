//! The Backups service: an image of the state, and the segments it names.

pub(crate) mod image;
mod port;
pub(crate) mod segment;

pub use port::{BackupImage, BackupPort, ChunkRead};
