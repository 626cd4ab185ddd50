//! The `DataImport` event. It precedes the events of what was imported, which keep their own kinds.

use std::collections::BTreeMap;

use only1mcp_domain::audit::{EventKind, EventResource, IMPORT_ACTION, IMPORT_SOURCE_PREFIX};
use only1mcp_domain::command::{Changes, Command, EpochCause, RecordCommand, RecordWrite};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;

use crate::audit::{self, Report};
use crate::change::Change;

/// Appends one event for each tenant into which the applied command has imported something.
pub(super) fn record(change: &mut Change<'_>) {
    if change.state.feature_level() < limits::release_35::COST_BASIS {
        return;
    }
    let only = |tenant, records| BTreeMap::from([(tenant, records)]);
    let (kind, id, counts) = match &change.entry.command {
        Command::Record(RecordCommand::ImportPrice { price, .. }) => {
            ("price", price.id.to_string(), only(price.tenant.clone(), 1))
        }
        Command::Change(changes) => match source_of_import(changes) {
            Some(source) => ("source", source.to_owned(), written(changes)),
            None => return,
        },
        Command::BeginEpoch(begin) => match &begin.cause {
            EpochCause::Restored(restored) => {
                ("backup", restored.backup.to_string(), only(TenantId::system(), 1))
            }
            EpochCause::MajorityLost { .. } => return,
        },
        Command::AdoptKeys(adopt) => {
            ("key_table", adopt.generation.to_string(), only(TenantId::system(), adopt.keys.len()))
        }
        _ => return,
    };
    for (tenant, count) in counts {
        let resource = EventResource { kind: kind.to_owned(), id: id.clone() };
        let target =
            audit::Target { kind: EventKind::DataImport, action: IMPORT_ACTION.to_owned(), tenant, resource };
        let report = Report::changed(None, None).detail("imported", count.to_string());
        let event = audit::event(change, target, Ok(&report));
        change.seal(&event);
    }
}

/// A source is stored as `TENANT/NAME`.
fn source_of_import(changes: &Changes) -> Option<&str> {
    let source = changes.source.as_ref()?.as_str();
    source.split_once('/')?.1.starts_with(IMPORT_SOURCE_PREFIX).then_some(source)
}

/// Counts the created and changed records of each tenant.
fn written(changes: &Changes) -> BTreeMap<TenantId, usize> {
    let mut counts = BTreeMap::new();
    for one in &changes.list {
        if let RecordWrite::Put { record, .. } = &one.write {
            *counts.entry(record.name().tenant).or_default() += 1;
        }
    }
    counts
}
