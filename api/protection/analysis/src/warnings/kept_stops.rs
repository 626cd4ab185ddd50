//! Says so when a new record is disabled because its deleted namesake was.

use only1mcp_domain::model::Stop;
use only1mcp_domain::state::State;

use crate::lint::RecordEdit;

pub(super) fn kept_stops(before: &State, edits: &[RecordEdit]) -> Vec<String> {
    let texts =
        edits.iter().filter(|edit| edit.old.is_none()).filter_map(|RecordEdit { name, new, .. }| {
            let stop = before.stop(&name.tenant, Stop::id_of(&name.kind, &name.name))?;
            let is_disabled = stop.disabled && !new.as_ref()?.is_enabled()?;
            let what = if is_disabled { "it".to_owned() } else { stop.tools.join(", ") };
            let (kind, id) = (&name.kind, &name.name);
            (!what.is_empty()).then(|| {
                format!("{kind} {id}: {what} stays disabled, as before its deletion, until you enable it")
            })
        });
    texts.collect()
}
