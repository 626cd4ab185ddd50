//! Returns the caller's principal, with its roles and administrative permissions.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::public::PUBLIC_METHODS;
use crate::reviews::access::Access;
use crate::rpc::AUTHORITY;
use crate::subjects::open_principal;

pub(crate) async fn who_am_i(
    core: &Core,
    call: &AdminCall,
    request: pb::WhoAmIRequest,
) -> Result<pb::WhoAmIResponse, AdminError> {
    let identity = &call.identity;
    let view = core.read(call, request.consistency, &identity.tenant).await?;
    let principal = view.state.principals.get(&(identity.tenant.clone(), identity.principal.clone()));
    let grants = view.state.lookup.grants_of(&identity.tenant, &identity.principal);
    let grants =
        grants.filter_map(|id| Some(&view.state.grants.get(&(identity.tenant.clone(), id.clone()))?.value));
    let held = grants.filter(|grant| grant.expires_at.is_none_or(|at| at > view.now));
    let mut roles: Vec<String> = held.map(|grant| grant.role.to_string()).collect();
    roles.sort();
    roles.dedup();
    let allowed_in = |tenant: &TenantId| -> Vec<&Permission> {
        let allowed = |permission: &&Permission| core.decide(call, &view, tenant, permission).is_allow();
        Permission::PLAIN.iter().filter(allowed).collect()
    };
    let tenant = call.tenant(&request.tenant)?;
    let (permissions, in_system) = (allowed_in(&tenant), allowed_in(&TenantId::system()));
    let methods = AUTHORITY.iter().filter(|(name, need)| match need.resolve(&tenant) {
        _ if call.is_public => PUBLIC_METHODS.contains(name),
        Some((permission, place)) if place == tenant => permissions.contains(&permission),
        Some((permission, _)) => in_system.contains(&permission),
        None => core.may(call, &view, &tenant, need),
    });
    let sees_reviews = Access::of(core, call, &view, &tenant).is_concerned(&view.state, &tenant);
    let methods = methods.filter(|(name, _)| sees_reviews || !name.starts_with("AccessReviews/"));
    let has_access = tenant == identity.tenant || !permissions.is_empty();
    let record = view.state.tenants.get(&tenant).filter(|_| has_access).map(|record| &record.value);
    let key = identity.key.as_ref().and_then(|id| view.state.api_keys.get(id));
    Ok(pb::WhoAmIResponse {
        ends_at_ms: key.and_then(|key| key.value.ends_at().or(key.value.invalid_from())).map(|at| at.0),
        reporting_zone: record.and_then(|record| record.reporting_zone.clone()).unwrap_or_default(),
        fiscal_year_start: record.and_then(|record| record.fiscal_year_start).unwrap_or_default(),
        tenant: identity.tenant.to_string(),
        principal: identity.principal.to_string(),
        via: if identity.key.is_some() { "api_key" } else { "client_certificate" }.to_owned(),
        key_id: identity.key.as_ref().map(ToString::to_string).unwrap_or_default(),
        display_name: principal
            .map(|record| open_principal(core, &view.state, &record.value).display_name)
            .unwrap_or_default(),
        roles,
        permissions: permissions.iter().map(|permission| permission.name().to_owned()).collect(),
        methods: methods.map(|(name, _)| (*name).to_owned()).collect(),
        warnings: super::keys::login_warning(&view, &identity.tenant, &identity.principal)
            .into_iter()
            .collect(),
        read: core.read_info(&view),
    })
}
