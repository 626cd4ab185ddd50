//! Returns the names behind ids, for tables and reports.

use std::collections::BTreeSet;

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;
use pb::get_names_response::Name;

use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::subjects::open_principal;

const PRINCIPALS_MAX: usize = 1_000;

/// A caller who may not see names gets none. That is no refusal, because clients ask whenever they print a table.
pub(crate) async fn get_names(
    core: &Core,
    call: &AdminCall,
    message: pb::GetNamesRequest,
) -> Result<pb::GetNamesResponse, AdminError> {
    let (tenant, view) = (call.tenant(&message.tenant)?, core.ports.cluster.view());
    core.authorize(call, &view, &tenant)?;
    if message.principals.len() > PRINCIPALS_MAX {
        return Err(AdminError::invalid("principals", format!("has more than {PRINCIPALS_MAX} entries")));
    }
    // The audit trail shows names too.
    let permitted = [Permission::GlobalRead, Permission::AuditView]
        .into_iter()
        .any(|permission| core.may(call, &view, &tenant, &RequiredAuthority::InTenant(permission)));
    let state = &view.state;
    let describe = |asked: &String| {
        let known = PrincipalId::new(asked).ok().map(|id| (tenant.clone(), id));
        let known = known.filter(|key| state.principals.contains_key(key));
        let by_address = || core.mail_index.find(&*core.ports.personal, state, &tenant, asked).pop();
        let key = known.or_else(|| Some((tenant.clone(), by_address()?)))?;
        let record = open_principal(core, state, &state.principals.get(&key)?.value);
        Some(Name {
            asked: asked.clone(),
            id: record.id,
            display_name: record.display_name,
            email: record.email,
        })
    };
    let asked = || message.principals.iter().filter(|_| permitted);
    let mut names: Vec<_> = asked().filter_map(describe).collect();
    let mut agents: BTreeSet<&str> =
        asked().map(String::as_str).filter(|id| AgentId::is_self_registered(id)).collect();
    let searched = if agents.is_empty() { 0 } else { usize::MAX };
    for key in state.api_keys.values().take(searched).map(|key| &key.value).filter(|key| key.tenant == tenant)
    {
        let Some(id) = key.agent().map(AgentId::as_str).filter(|id| agents.contains(id)) else { continue };
        if let Some(name) = key.name_of_agent(id, |name| core.ports.personal.reveal(state, &tenant, name)) {
            agents.remove(id);
            names.push(Name {
                asked: id.to_owned(),
                id: id.to_owned(),
                display_name: name,
                email: String::new(),
            });
        }
    }
    Ok(pb::GetNamesResponse { permitted, names })
}
