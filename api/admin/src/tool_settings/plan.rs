//! `PlanToolChange`. It authorizes only what its response reveals. `Records.Apply` authorizes the writes.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_analysis::tool_settings::{Plan, Scope, SettingsError, plan_change};
use only1mcp_apply::limits_to_keep;
use only1mcp_domain::decide::split_item;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;
use pb::plan_tool_change_request::Change;

use super::catalog::Catalog;
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::records;

/// The tools, and the groups or members, of one change.
const PLANNED_NAMES_MAX: usize = 1_000;

pub(crate) async fn plan(
    core: &Arc<Core>,
    call: &AdminCall,
    request: pb::PlanToolChangeRequest,
) -> Result<pb::PlanToolChangeResponse, AdminError> {
    let mut catalog = Catalog::open(core, call, &request.tenant).await?;
    let is_price = matches!(request.change, Some(Change::SetPrice(_) | Change::SetTokenPrices(_)));
    catalog.require(if is_price { Permission::CostView } else { Permission::GlobalRead })?;
    let (names, groups) = match &request.change {
        Some(Change::EditRole(edit)) => (
            [edit.add_tools.as_slice(), edit.remove_tools.as_slice()].concat(),
            edit.add_groups.len() + edit.remove_groups.len(),
        ),
        Some(Change::EditGroup(edit)) => (
            [edit.add_tools.as_slice(), edit.remove_tools.as_slice()].concat(),
            [&edit.add_roles, &edit.remove_roles, &edit.add_members, &edit.remove_members]
                .map(Vec::len)
                .iter()
                .sum(),
        ),
        _ => (request.tools, 0),
    };
    if names.len().max(groups) > PLANNED_NAMES_MAX {
        return Err(AdminError::invalid(
            "tools",
            format!("one change can name at most {PLANNED_NAMES_MAX} tools, groups or members"),
        ));
    }
    let Scope { view, tenant, .. } = &catalog.scope;
    let wanted: Vec<_> = names.iter().filter_map(|name| catalog.scope.permission(name).ok()).collect();
    catalog.scope.limits = limits_to_keep(&view.state, &core.actor_in_context(call, view), tenant, &wanted);
    let upstreams: BTreeSet<_> =
        names.iter().filter_map(|name| UpstreamId::new(split_item(name)?.0).ok()).collect();
    let only = upstreams.first().filter(|_| upstreams.len() == 1).cloned();
    let (inventory, change) = (catalog.inventory(only.clone()).await?, request.change);
    let work = move |_: &dyn Fn() -> bool| {
        let mut known = catalog.tools(inventory, only.as_ref());
        known.append(&mut catalog.models(only.as_ref()));
        Ok(to_wire(&catalog, plan_change(&catalog.scope, &known, &names, change)?))
    };
    in_background(call, work).await
}

fn to_wire(catalog: &Catalog, Plan { writes, mut response }: Plan) -> pb::PlanToolChangeResponse {
    let (Catalog { core, call, .. }, view) = (catalog, &catalog.scope.view);
    for (name, record) in writes {
        let stored = view.state.record(&name);
        if stored.as_ref().map(|stored| &stored.value) == record.as_ref() {
            continue;
        }
        let mut record = record.map(|record| records::redacted(core, call, view, &record));
        // A price begins when it is written, not when it was planned.
        if let Some(pb::Record { kind: Some(pb::record::Kind::Price(price)) }) = &mut record {
            price.valid_from_ms = None;
        }
        let (name, if_revision) =
            (Some(records::name_message(&name)), stored.map_or(0, |stored| stored.revision));
        response.writes.push(pb::plan_tool_change_response::Write { name, record, if_revision });
    }
    response
}

impl From<SettingsError> for AdminError {
    fn from(error: SettingsError) -> Self {
        match error {
            SettingsError::Invalid { field, problem } => Self::invalid(field, problem),
            SettingsError::NotFound { kind, id } => Self::not_found(kind, id),
        }
    }
}
