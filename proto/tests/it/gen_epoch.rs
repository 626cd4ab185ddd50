//! Generates commands and rows of epochs and backups.

use only1mcp_domain::command::{BackupNote, BeginEpoch, Command, EpochCause, Restored};
use only1mcp_domain::row::{MetaRow, RowValue};

use crate::random::Gen;

/// The number of this file's separate generator.
const SEPARATE: u64 = 151;

impl Gen {
    pub fn epoch_commands(&self) -> Vec<Command> {
        let mut g = self.separate(SEPARATE);
        let restored = Restored {
            cluster_id: g.digest(),
            session_key: g.secret(),
            node: g.register_node(),
            backup: g.digest(),
        };
        let begin = |epoch, cause| Command::BeginEpoch(Box::new(BeginEpoch { epoch, cause }));
        vec![
            begin(g.number(), EpochCause::Restored(Box::new(restored))),
            begin(g.number(), EpochCause::MajorityLost { node: g.node_id() }),
            Command::NoteBackup(BackupNote { node: g.node_id() }),
        ]
    }

    /// Returns the row of a restored cluster.
    pub fn epoch_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(SEPARATE + 1);
        vec![RowValue::Meta(MetaRow {
            cluster_id: g.digest(),
            settings: g.versioned(Gen::settings),
            key_hash_key: g.secret(),
            session_key: g.secret(),
            next_node: g.node_id(),
            former_nodes: Default::default(),
            archive_keys: Default::default(),
            default_tier: None,
            epoch: g.number().saturating_add(2),
        })]
    }
}
