//! The Tenants service: tenants, their status, and the templates for their quotas.

use std::ops::Bound;

use only1mcp_domain::State;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AnyRecord, Purge, ResourceQuotas, Tenant, TenantStatus, TenantTier};
use only1mcp_domain::state::Versioned;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::not_enforced;
use crate::page::Listing;
use crate::records::RecordContext;
use crate::wire;

fn to_wire(state: &State, record: &Versioned<Tenant>) -> pb::TenantRecord {
    let purge = match state.purge_of(&record.value.id) {
        None => "",
        Some(Purge::Records { .. } | Purge::Events { .. }) => "running",
        Some(Purge::Done { .. }) => "done",
    };
    pb::TenantRecord {
        purge: purge.to_owned(),
        tenant: Some(m::Tenant { key: None, ..(&record.value).into() }),
        revision: record.revision,
        not_enforced: not_enforced::tenant(state, &record.value),
        storage_bytes: state.storage_bytes(&record.value.id),
    }
}

/// Fills in the defaults of a tenant for fields that the request leaves empty.
pub(crate) fn with_defaults(state: &State, mut tenant: m::Tenant) -> m::Tenant {
    // The proposing node assigns the key.
    tenant.key = None;
    if tenant.tier == m::TenantTier::Unspecified as i32 {
        tenant.tier = m::TenantTier::from(state.default_tier()).into();
    }
    if let (None, Ok(tier)) = (&tenant.quotas, TenantTier::try_from(tenant.tier())) {
        tenant.quotas = Some((&ResourceQuotas::template(tier)).into());
    }
    let logical = || m::LogicalIsolation { namespace: tenant.id.clone(), database_schema: String::new() };
    if tenant.isolation_mode.is_none() {
        let mode = m::isolation_mode::Mode::Logical(logical());
        tenant.isolation_mode = Some(m::IsolationMode { mode: Some(mode) });
    }
    if tenant.status == m::TenantStatus::Unspecified as i32 {
        tenant.status = m::TenantStatus::Active.into();
    }
    if tenant.seal_mode == m::SealMode::Unspecified as i32 {
        tenant.seal_mode = m::SealMode::Sealed.into();
    }
    tenant.network_config.get_or_insert_default();
    tenant.billing_account.get_or_insert_default();
    tenant.constraints.get_or_insert_default();
    tenant
}

/// The default tier never changes, so this node's state is recent enough.
fn requested(core: &Core, tenant: Option<m::Tenant>) -> Result<Tenant, AdminError> {
    let state = core.ports.cluster.view().state;
    wire::record("tenant", tenant.map(|tenant| with_defaults(&state, tenant)))
}

pub(crate) async fn create_tenant(
    core: &Core,
    call: &AdminCall,
    message: pb::CreateTenantRequest,
) -> Result<pb::CreateTenantResponse, AdminError> {
    let tenant = requested(core, message.tenant.clone())?;
    let write = core.write(call, &message, TenantId::system(), |_, view| {
        let tenant = RecordContext { core, call, view }.complete_new(tenant)?;
        Ok(Command::Record(RecordCommand::CreateTenant(Box::new(tenant))))
    });
    Ok(pb::CreateTenantResponse { result: write.await? })
}

pub(crate) async fn get_tenant(
    core: &Core,
    call: &AdminCall,
    message: pb::GetTenantRequest,
) -> Result<pb::GetTenantResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let record = view.state.tenants.get(&tenant).ok_or_else(|| AdminError::not_found("tenant", &tenant))?;
    let read = core.read_info(&view);
    let capacity = core.ports.cluster.tenant_capacity(&tenant);
    Ok(pb::GetTenantResponse { read, record: Some(to_wire(&view.state, record)), capacity })
}

pub(crate) async fn list_tenants(
    core: &Core,
    call: &AdminCall,
    message: pb::ListTenantsRequest,
) -> Result<pb::ListTenantsResponse, AdminError> {
    let view = core.read(call, message.consistency, &TenantId::system()).await?;
    let search = message.search.to_lowercase();
    // Page tokens of nodes without the search stay valid.
    let filters: &[&str] = if search.is_empty() { &[] } else { &[search.as_str()] };
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, filters)?;
    let start = match &list.after {
        None => Bound::Included(wire::id("page_token", "0")?),
        Some(after) => Bound::Excluded(wire::id("page_token", after)?),
    };
    let tenants = &list.view.state.tenants;
    let matches = |record: &Versioned<Tenant>| {
        record.value.id.as_str().contains(&search) || record.value.name.to_lowercase().contains(&search)
    };
    let (rows, next_page_token) =
        list.take(&core.pins, tenants, start, |_| true, matches, ToString::to_string);
    let records = rows.into_iter().map(|record| to_wire(&list.view.state, record)).collect();
    let read = core.read_info(&list.view);
    Ok(pb::ListTenantsResponse { read, records, next_page_token })
}

pub(crate) async fn update_tenant(
    core: &Core,
    call: &AdminCall,
    message: pb::UpdateTenantRequest,
) -> Result<pb::UpdateTenantResponse, AdminError> {
    let name = AnyRecord::from(requested(core, message.tenant.clone())?).name();
    let write =
        core.replace_record(call, &message, (name, message.tenant.clone()), |context, given, draft| {
            let tenant = requested(core, given)?;
            if !context.view.state.tenants.contains_key(&tenant.id) {
                return Err(AdminError::not_found("tenant", &tenant.id));
            }
            let tenant = Box::new(context.complete(tenant)?);
            Ok(RecordCommand::UpdateTenant { tenant, if_revision: draft.if_revision })
        });
    Ok(pb::UpdateTenantResponse { result: write.await? })
}

pub(crate) async fn set_tenant_status(
    core: &Core,
    call: &AdminCall,
    message: pb::SetTenantStatusRequest,
) -> Result<pb::SetTenantStatusResponse, AdminError> {
    let tenant = wire::id("tenant", &message.tenant)?;
    let status = TenantStatus::try_from(message.status());
    let status = status.map_err(|error| AdminError::invalid("status", error))?;
    let write = core.write(call, &message, TenantId::system(), |draft, _| {
        Ok(Command::SetTenantStatus { tenant, status, if_revision: draft.if_revision })
    });
    Ok(pb::SetTenantStatusResponse { result: write.await? })
}

pub(crate) async fn purge_tenant(
    core: &Core,
    call: &AdminCall,
    message: pb::PurgeTenantRequest,
) -> Result<pb::PurgeTenantResponse, AdminError> {
    let tenant = wire::id("tenant", &message.tenant)?;
    let write = core.write(call, &message, TenantId::system(), |_, _| Ok(Command::PurgeTenant { tenant }));
    Ok(pb::PurgeTenantResponse { result: write.await? })
}

pub(crate) async fn list_templates(
    core: &Core,
    call: &AdminCall,
    _: pb::ListTemplatesRequest,
) -> Result<pb::ListTemplatesResponse, AdminError> {
    use pb::list_templates_response::Template;
    let view = core.ports.cluster.view();
    core.authorize(call, &view, &call.identity.tenant)?;
    let tiers =
        [TenantTier::Starter, TenantTier::Professional, TenantTier::Enterprise, TenantTier::Unlimited];
    let templates = tiers.into_iter().map(|tier| Template {
        tier: m::TenantTier::from(tier).into(),
        quotas: Some((&ResourceQuotas::template(tier)).into()),
    });
    let default_tier = m::TenantTier::from(view.state.default_tier()).into();
    Ok(pb::ListTemplatesResponse { templates: templates.collect(), default_tier })
}
