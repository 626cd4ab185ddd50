//! The keys of the archive.

use only1mcp_domain::command::{Command, Secret32};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::ArchiveKey;
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
use super::form::write_secret;
use super::parts::fixed;
use crate::log;

pub(super) fn write(key: &ArchiveKey) -> log::ArchiveKey {
    log::ArchiveKey { after: key.after.0, created_at_ms: key.created_at.0, key: write_secret(&key.key) }
}

pub(super) fn read(wire: &log::ArchiveKey) -> Result<ArchiveKey, DecodeError> {
    Ok(ArchiveKey {
        after: AuditIndex(wire.after),
        created_at: TimestampMs(wire.created_at_ms),
        key: Secret32(fixed("ArchiveKey.key", &wire.key)?),
    })
}

pub(super) fn write_rotation(number: u32, key: &Secret32) -> log::RotateArchiveKey {
    log::RotateArchiveKey { number, key: write_secret(key) }
}

pub(super) fn read_rotation(wire: &log::RotateArchiveKey) -> Result<Command, DecodeError> {
    let key = Secret32(fixed("RotateArchiveKey.key", &wire.key)?);
    Ok(Command::RotateArchiveKey { number: wire.number, key })
}
