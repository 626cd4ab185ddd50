//! Generates what feature level 9 adds: changes of several records, and the rows and refusals that belong to them.

use only1mcp_domain::command::{Changes, Command, Entry, RecordChange, RecordWrite};
use only1mcp_domain::ids::{RecordId, SourceId};
use only1mcp_domain::model::{AnyRecord, Note, RecordName, ToolRestriction};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;

use crate::random::Gen;

/// The first number of this file's groups of values.
const GROUP: u64 = 260;

impl Gen {
    fn note(&mut self) -> Note {
        Note {
            tenant: self.tenant_id(),
            id: RecordId::new(self.slug()).unwrap(),
            title: self.text(),
            description: self.text(),
            link: self.text(),
        }
    }

    /// Returns one record of each kind.
    fn records_of_all_kinds(&mut self) -> Vec<AnyRecord> {
        vec![
            self.tenant().into(),
            self.principal().into(),
            self.api_key().into(),
            self.role().into(),
            self.grant().into(),
            ToolRestriction { require_approval: self.flag(), ..self.restriction() }.into(),
            self.deny().into(),
            self.upstream().into(),
            self.budget().into(),
            std::sync::Arc::new(self.price()).into(),
            std::sync::Arc::new(self.metering()).into(),
            std::sync::Arc::new(self.discount()).into(),
            self.rate().into(),
            self.webhook().into(),
            self.note().into(),
        ]
    }

    /// Returns an entry that changes records of all kinds.
    pub fn change_entries(&self) -> Vec<Entry> {
        let mut g = self.separate(GROUP);
        let records = g.records_of_all_kinds().into_iter().map(Some);
        let writes: Vec<RecordWrite> = records
            .chain([None])
            .map(|record| match record {
                Some(record) => {
                    RecordWrite::Put { record: Box::new(record), if_revision: g.option(Gen::number) }
                }
                None => RecordWrite::Delete {
                    kind: g.text(),
                    tenant: g.tenant_id(),
                    name: g.text(),
                    if_revision: g.option(Gen::number),
                },
            })
            .collect();
        let list = writes.into_iter().map(|write| RecordChange { write, signature: g.option(Gen::signed) });
        let changes = Changes {
            list: list.collect(),
            source: g.option(|g| SourceId::new(g.slug()).unwrap()),
            take_over: g.flag(),
        };
        vec![g.entry(Command::Change(changes))]
    }

    pub fn change_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(GROUP + 1);
        let name = RecordName { kind: g.text(), tenant: g.tenant_id(), name: g.text() };
        let restriction = ToolRestriction { require_approval: g.flag(), ..g.restriction() };
        vec![
            RowValue::from(Versioned { revision: g.number(), value: g.note() }),
            RowValue::Source { record: name, source: SourceId::new(g.slug()).unwrap() },
            RowValue::from(Versioned { revision: g.number(), value: restriction }),
        ]
    }

    pub fn change_rejections(&self) -> Vec<Rejection> {
        let mut g = self.separate(GROUP + 2);
        vec![
            Rejection::PartRefused {
                position: g.number(),
                by: Box::new(Rejection::Cycle { role: g.text() }),
            },
            Rejection::OtherSource { kind: g.text(), id: g.text(), owner: g.text() },
            Rejection::BeyondEntitlement { permission: g.text(), problem: g.text() },
        ]
    }
}
