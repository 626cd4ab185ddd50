//! The Backups service: an image of the state, and the segments it names.

pub(crate) mod image;
mod port;
mod recordings;
mod schedule;
pub(crate) mod segment;

pub use port::{BackupImage, BackupPort, ChunkRead};
pub use schedule::backup_schedule;
