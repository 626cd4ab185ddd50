//! Generates what feature level 12 adds: batches without a journal, and their open calls.

use only1mcp_domain::activity::{Batch, Record};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::row::{ActivityRow, RowValue};

use crate::random::Gen;

const GROUP: u64 = 310;

impl Gen {
    pub fn alone_entry(&self) -> Entry {
        let mut g = self.separate(GROUP);
        let batch = Batch { records: vec![Record::Alone { journaled: g.flag() }], ..g.batch() };
        g.entry(Command::Activity(batch))
    }

    pub fn alone_rows(&self) -> [RowValue; 2] {
        let mut g = self.separate(GROUP + 1);
        let node = NodeId(g.number());
        let activity = ActivityRow {
            node,
            incarnation: 1,
            last_sequence: 2,
            journal_closed: false,
            unjournaled: g.number(),
        };
        [
            RowValue::Activity(activity),
            RowValue::OpenCall { node, admission: g.admission().for_ending().into() },
        ]
    }
}
