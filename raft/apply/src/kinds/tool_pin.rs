//! Records observed definitions as pins, and validates their approval.

use only1mcp_domain::audit::{EventKind, Severity};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    Look, ObservedTool, Permission, PinKind, ToolObservation, ToolPin, pin_kind_name,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{Keyed, Record as _};
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::tenant::not_found;
use crate::records::{Kind, fits_row};
use crate::validate::{Check, at_most, ensure, filled};

/// Approves the definitions of an upstream's initial listing, except those with marks. Later differences await approval.
pub(crate) fn see(change: &mut Change<'_>, sighting: &ToolObservation) -> Result<Report, Rejection> {
    let ToolObservation { tenant, upstream, kind, look, tools } = sighting;
    let record = change.state.upstreams.get(&(tenant.clone(), upstream.clone()));
    let record = record.ok_or_else(|| not_found("upstream", upstream.as_str()))?;
    ensure(change.state.pins_kind(&record.value, *kind), "upstream", "is not pinned")?;
    let empty = |tool: &str| {
        let (approved, seen, marks) = Default::default();
        ToolPin {
            tenant: tenant.clone(),
            id: kind.pin_id(upstream, tool),
            upstream: upstream.clone(),
            kind: *kind,
            tool: tool.to_owned(),
            approved,
            seen,
            marks,
            holds_marked: false,
        }
    };
    let is_first = *look != Look::Later && change.state.pin(tenant, upstream, *kind, "").is_none();
    let holds_marked = change.state.holds_marked(tenant, upstream);
    let (mut changed, mut held, mut marked) = (Vec::new(), Vec::new(), Vec::new());
    for ObservedTool { name, definition, marks } in tools {
        filled("tool", name, limits::TOOL_NAME_BYTES_MAX)?;
        at_most(definition.len(), limits::TOOL_DEFINITION_BYTES_MAX, "bytes in a tool's definition")?;
        let old = change.state.pin(tenant, upstream, *kind, name).cloned().unwrap_or_else(|| empty(name));
        let is_new = is_first && old.approved.is_empty();
        let is_held = is_new && holds_marked && !marks.is_empty();
        let approved = if is_new && !is_held { definition } else { &old.approved }.clone();
        let seen = if approved == *definition { String::new() } else { definition.clone() };
        let new = ToolPin { approved, seen, marks: marks.clone(), ..empty(name) };
        if new != old {
            fits_row(&new)?;
            let names = if is_held { &mut held } else { &mut changed };
            names.push(name.as_str());
            marked.extend(marks.iter().map(|mark| format!("{name}:{mark}")));
            change.put(new);
        }
    }
    let pins = change.state.pins_of_kind(tenant, upstream, *kind);
    at_most(
        pins.iter().filter(|pin| !pin.tool.is_empty()).count(),
        limits::PINS_PER_UPSTREAM_MAX,
        "pinned tools of one upstream",
    )?;
    if is_first && *look == Look::First {
        change.put(ToolPin { holds_marked, ..empty("") });
    }
    if changed.is_empty() && held.is_empty() {
        return Ok(Report::silent());
    }
    let found = Object::new()
        .optional("kind", pin_kind_name(*kind))
        .texts(if is_first { "approved" } else { "changed" }, changed)
        .some_texts("held", held)
        .texts("marks", &marked);
    let report = Report::changed(None, Some(found.bounded()));
    Ok(if is_first && marked.is_empty() { report } else { report.severity(Severity::Warning) })
}

pub(super) fn forget(change: &mut Change<'_>, tenant: &TenantId, upstream: &UpstreamId) {
    let keys: Vec<_> = change.state.tool_pins(tenant, upstream).into_iter().map(Keyed::key).collect();
    keys.iter().for_each(|key| change.remove::<ToolPin>(key));
}

impl Kind for ToolPin {
    const PUT_EVENT: EventKind = EventKind::ServerModified;
    const DELETE_EVENT: EventKind = EventKind::ServerModified;
    const PERMISSION: Permission = Permission::ServerModify;
    const SINCE_LEVEL: u32 = limits::release_17::CATALOG;

    type Options = ();

    fn since_level(&self) -> u32 {
        if self.kind == PinKind::Tool { Self::SINCE_LEVEL } else { limits::release_24::PROTECTION }
    }

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("upstream", &self.upstream)
            .optional("kind", pin_kind_name(self.kind))
            .text("tool", &self.tool)
            .text("approved", &self.approved)
            .texts("marks", &self.marks)
            .bounded()
    }

    /// An administrator can only approve the exact definition that is pending.
    fn check(&self, _state: &State, old: Option<&Self>, (): &()) -> Check {
        let approved = old.filter(|old| !old.seen.is_empty()).map(|old| Self {
            approved: old.seen.clone(),
            seen: String::new(),
            ..old.clone()
        });
        ensure(
            approved.as_ref() == Some(self),
            "approved",
            "is not what waits for approval: see `ctl upstream tools diff`",
        )
    }

    fn check_unused(&self, _state: &State) -> Check {
        ensure(!self.tool.is_empty(), Self::NAME, "ends with its upstream, or when that is no longer pinned")
    }

    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.shared_policy_changed(tenant);
    }
}
