//! The keys of the archive.

use only1mcp_domain::command::{Command, Secret32};
use only1mcp_domain::model::ArchiveKey;

use super::error::DecodeError;
use super::fields::secret;
use super::messages::messages;
use super::parts::fixed;
use crate::log;

messages! {
    ArchiveKey <=> log::ArchiveKey { after: number, created_at as created_at_ms: number, key: secret }
}

pub(super) fn write_rotation(number: u32, key: &Secret32) -> log::RotateArchiveKey {
    log::RotateArchiveKey { number, key: secret::write(key) }
}

pub(super) fn read_rotation(wire: &log::RotateArchiveKey) -> Result<Command, DecodeError> {
    let key = Secret32(fixed("RotateArchiveKey.key", &wire.key)?);
    Ok(Command::RotateArchiveKey { number: wire.number, key })
}
