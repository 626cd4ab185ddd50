//! The commands that begin an epoch or record a backup.

use only1mcp_domain::command::{BackupNote, BeginEpoch, EpochCause, Restored};
use only1mcp_domain::ids::NodeId;

use super::error::DecodeError;
use super::messages::messages;
use super::parts::required;
use crate::log;
use crate::log::begin_epoch::Cause;

/// Returns the number to store for an epoch. The first epoch is stored as 0, as in rows of versions without epochs.
pub(crate) fn write_epoch(epoch: u64) -> u64 {
    if epoch == 1 { 0 } else { epoch }
}

pub(crate) fn read_epoch(stored: u64) -> u64 {
    stored.max(1)
}

impl From<&BeginEpoch> for log::BeginEpoch {
    fn from(begin: &BeginEpoch) -> Self {
        let cause = match &begin.cause {
            EpochCause::Restored(restored) => Cause::Restored((&**restored).into()),
            EpochCause::MajorityLost { node } => Cause::MajorityLost(log::MajorityLost { node: node.0 }),
        };
        Self { epoch: begin.epoch, cause: Some(cause) }
    }
}

impl TryFrom<log::BeginEpoch> for BeginEpoch {
    type Error = DecodeError;

    fn try_from(wire: log::BeginEpoch) -> Result<Self, DecodeError> {
        let cause = match required("BeginEpoch.cause", wire.cause)? {
            Cause::Restored(restored) => EpochCause::Restored(Box::new(restored.try_into()?)),
            Cause::MajorityLost(lost) => EpochCause::MajorityLost { node: NodeId(lost.node) },
        };
        Ok(Self { epoch: wire.epoch, cause })
    }
}

messages! {
    Restored <=> log::Restored { cluster_id: raw, session_key: secret, node: message, backup: raw }
    BackupNote <=> log::BackupNote { node: number }
}
