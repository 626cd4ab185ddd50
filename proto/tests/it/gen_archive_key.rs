//! Generates the command and the row with rotated archive keys.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::ArchiveKey;
use only1mcp_domain::row::{MetaRow, RowValue};
use only1mcp_domain::time::TimestampMs;

use crate::random::Gen;

const GROUP: u64 = 1_520;

impl Gen {
    pub fn archive_key_entry(&self) -> Entry {
        let mut g = self.separate(GROUP);
        let key = g.secret();
        g.entry(Command::RotateArchiveKey { number: 2, key })
    }

    pub fn archive_keys_row(&self) -> RowValue {
        let mut g = self.separate(GROUP + 1);
        RowValue::Meta(MetaRow {
            cluster_id: g.digest(),
            settings: g.versioned(Gen::settings),
            key_hash_key: g.secret(),
            session_key: g.secret(),
            next_node: g.node_id(),
            former_nodes: Default::default(),
            default_tier: None,
            archive_keys: g.list(|g| ArchiveKey {
                after: AuditIndex(g.number()),
                created_at: TimestampMs(g.number()),
                key: g.secret(),
            }),
            epoch: 1,
        })
    }
}
