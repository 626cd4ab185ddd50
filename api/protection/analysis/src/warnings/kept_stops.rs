//! Says so when a new record is disabled because its deleted namesake was.

use only1mcp_domain::model::Stop;
use only1mcp_domain::state::State;

use crate::lint::RecordEdit;

pub(super) fn kept_stops(before: &State, edits: &[RecordEdit]) -> Vec<String> {
    let created = edits.iter().filter(|edit| edit.old.is_none()).map(|edit| &edit.name);
    let texts = created.filter_map(|name| {
        let stop = before.stop(&name.tenant, Stop::id_of(&name.kind, &name.name))?;
        let what = if stop.disabled { "it".to_owned() } else { stop.tools.join(", ") };
        Some(format!(
            "{} {}: {what} stays disabled, as before its deletion, until you enable it",
            name.kind, name.name
        ))
    });
    texts.collect()
}
