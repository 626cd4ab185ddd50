//! Replaces the email addresses in a request by ids.
//!
//! An id that exists wins, also if it is an address. A new person who is named by an address gets a generated id, because
//! ids stay in the audit trail when the person is erased.

use std::collections::BTreeMap;

use only1mcp_domain::ids::{CommandId, PrincipalId, TenantId};
use only1mcp_domain::model::Permission;
use only1mcp_files::references::request_message;
use only1mcp_proto::model as m;
use prost::Message as _;
use tokio::time::{Duration, Instant};

use super::references::{self, Usage, Visitor};
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::{Consistency, View};
use crate::subjects::open_principal;
use crate::write::{Write, request_digest};

/// How long a read waits for the newest state to look for an address in. Then it uses this node's.
const READ_WAIT: Duration = Duration::from_secs(1);
/// For methods that check permissions record by record, any of these allows to look a person up.
const MAY_LOOK_UP: [Permission; 7] = [
    Permission::GlobalRead,
    Permission::RoleAssign,
    Permission::UserCreate,
    Permission::UserModify,
    Permission::UserDelete,
    Permission::CostAllocate,
    Permission::CostBudgetSet,
];

#[derive(Default)]
struct HasAddress(bool);

impl Visitor for HasAddress {
    fn name(&mut self, _: &str, name: &mut String, _: Usage) {
        self.0 |= name.contains('@');
    }

    fn definition(&mut self, principal: &mut m::Principal, _: bool) {
        self.0 |= principal.id.contains('@');
    }
}

impl Core {
    /// Returns the encoded `request` with ids in place of addresses; `None` if it has no address.
    /// Errors: an address belongs to several persons, or to none where a write needs one.
    pub(crate) async fn resolve_people(
        &self,
        call: &mut AdminCall,
        request: Vec<u8>,
        write: Option<&dyn Write>,
    ) -> Result<Option<Vec<u8>>, AdminError> {
        let mut message = request_message(call.method, &request)
            .ok_or(AdminError::Internal { detail: "a request does not match its descriptor" })?;
        let mut has_address = HasAddress::default();
        references::visit(&mut message, write.is_some(), &mut has_address);
        if !has_address.0 {
            return Ok(None);
        }
        let command_id = write.map(|write| {
            let options = write.options().cloned().unwrap_or_default();
            // A repetition must be recognized, although the address may resolve differently by then.
            call.request_digest = Some(request_digest(call, write, options.if_revision));
            <[u8; 16]>::try_from(options.command_id.as_ref()).ok().map(CommandId)
        });
        let cluster = &self.ports.cluster;
        let view = match command_id {
            Some(_) => cluster.consistent(Consistency::Linearizable, call.deadline).await?,
            None => {
                let newest = cluster
                    .consistent(Consistency::Linearizable, call.deadline.min(Instant::now() + READ_WAIT));
                newest.await.unwrap_or_else(|_| cluster.view())
            }
        };
        let is_repeated = command_id.flatten().is_some_and(|id| view.state.commands_seen.get(&id).is_some());
        let mut resolver = Resolver {
            core: self,
            call,
            view: &view,
            is_write: write.is_some(),
            defined: BTreeMap::new(),
            allowed: BTreeMap::new(),
            error: None,
        };
        references::visit(&mut message, write.is_some(), &mut resolver);
        resolver.error.filter(|_| !is_repeated).map_or_else(|| Ok(Some(message.encode_to_vec())), Err)
    }
}

struct Resolver<'a> {
    core: &'a Core,
    call: &'a AdminCall,
    view: &'a View,
    is_write: bool,
    /// The persons whom this request defines, by address in lower case.
    defined: BTreeMap<(TenantId, String), PrincipalId>,
    allowed: BTreeMap<TenantId, bool>,
    error: Option<AdminError>,
}

impl Resolver<'_> {
    /// Returns the tenant to look in, unless the name is no address or is an id.
    fn tenant_for(&self, tenant: &str, name: &str) -> Option<TenantId> {
        let tenant = self.call.tenant(tenant).ok().filter(|_| name.contains('@'))?;
        let is_id = PrincipalId::new(name)
            .is_ok_and(|id| self.view.state.principals.contains_key(&(tenant.clone(), id)));
        (!is_id).then_some(tenant)
    }

    /// Whether the caller may learn who has an address. Otherwise the request goes on as it is, and is refused later.
    fn may_look_up(&mut self, tenant: &TenantId) -> bool {
        let Self { core, call, view, .. } = *self;
        *self.allowed.entry(tenant.clone()).or_insert_with(|| match core.need(call) {
            // An operator may create the tenant in the same request.
            _ if !view.state.tenants.contains_key(tenant) => {
                core.may(call, view, tenant, &RequiredAuthority::InSystem(Permission::GlobalRead))
            }
            Ok(
                RequiredAuthority::Authenticated
                | RequiredAuthority::OfGateway
                | RequiredAuthority::Member
                | RequiredAuthority::OfCommand(_)
                | RequiredAuthority::OwnKeyOr(_),
            ) => MAY_LOOK_UP
                .into_iter()
                .any(|permission| core.may(call, view, tenant, &RequiredAuthority::InTenant(permission))),
            need => need.is_ok_and(|need| core.may(call, view, tenant, need)),
        })
    }

    fn find(&self, tenant: &TenantId, address: &str) -> Vec<PrincipalId> {
        self.core.mail_index.find(&*self.core.ports.personal, &self.view.state, tenant, address)
    }

    /// After a rehire by SCIM, a change means the present person. A request that destroys or reads history must choose.
    fn without_predecessors(&self, tenant: &TenantId, found: Vec<PrincipalId>) -> Vec<PrincipalId> {
        let method = self.call.method;
        let may_mean_either = !self.is_write
            || ["Subjects/", "Privacy/", "Principals/DeletePrincipal"]
                .iter()
                .any(|name| method.starts_with(name));
        let mut present = found.clone();
        present.retain(|id| !self.view.state.has_departed_for_good(&(tenant.clone(), id.clone())));
        if may_mean_either || present.is_empty() { found } else { present }
    }

    fn fail(&mut self, error: AdminError) {
        self.error.get_or_insert(error);
    }

    fn fail_as_ambiguous(&mut self, address: &str, ids: &[PrincipalId]) {
        let ids: Vec<&str> = ids.iter().take(10).map(PrincipalId::as_str).collect();
        self.fail(AdminError::invalid(
            "principal",
            format!("{address} is the address of {}: use one of these ids", ids.join(", ")),
        ));
    }

    /// Somebody who was deleted while disabled keeps their id, and with it their stop. INVARIANT: P12
    fn id_for_new(&self, tenant: &TenantId, address: &str) -> Option<PrincipalId> {
        let (core, state) = (self.core, &*self.view.state);
        let stop = state.stop_of_address(tenant, address, |one| Some(open_principal(core, state, one).email));
        stop.and_then(|stop| stop.principal.clone())
            .or_else(|| core.mail_index.new_id(state, tenant, address))
    }

    /// Whether the audit trail may know the address as an id already. A budget can name a principal before it exists.
    fn is_in_use_as_id(&self, tenant: &TenantId, address: &str) -> bool {
        let (state, Ok(id)) = (&self.view.state, PrincipalId::new(address)) else { return false };
        let mut budgets = state.budgets.values().map(|budget| &budget.value);
        budgets.any(|budget| budget.tenant == *tenant && budget.scope.principal.as_ref() == Some(&id))
    }
}

impl Visitor for Resolver<'_> {
    fn name(&mut self, tenant: &str, name: &mut String, usage: Usage) {
        if tenant == "*" {
            return self.name_in_any_tenant(name);
        }
        let Some(tenant) = self.tenant_for(tenant, name) else { return };
        if let Some(id) = self.defined.get(&(tenant.clone(), name.to_lowercase())) {
            return *name = id.to_string();
        }
        let (found, own) =
            (self.without_predecessors(&tenant, self.find(&tenant, name)), &self.call.identity);
        let is_own = tenant == own.tenant && found == [own.principal.clone()];
        if !is_own && !self.may_look_up(&tenant) {
            return;
        }
        // A deleted person may still have a key for its personal data.
        let is_subject = PrincipalId::new(&**name)
            .is_ok_and(|id| self.view.state.subjects.contains_key(&(tenant.clone(), id)));
        match &*found {
            [id] => *name = id.to_string(),
            [] if usage == Usage::Existing && !is_subject => {
                self.fail(AdminError::not_found_in("principal", (&tenant, &name)))
            }
            [] => {}
            several => self.fail_as_ambiguous(name, several),
        }
    }

    fn definition(&mut self, principal: &mut m::Principal, only_if_missing: bool) {
        let is_person = principal.kind() != m::PrincipalKind::Service;
        // Other records of the request may name a new person by the address, although the person has an id.
        if let Ok(id) = PrincipalId::new(&principal.id)
            && is_person
            && !principal.id.contains('@')
            && let Some(tenant) = self.tenant_for(&principal.tenant, &principal.email)
            && self.may_look_up(&tenant)
            && self.find(&tenant, &principal.email).is_empty()
            && !(only_if_missing && self.view.state.principals.contains_key(&(tenant.clone(), id.clone())))
        {
            self.defined.entry((tenant, principal.email.to_lowercase())).or_insert(id);
        }
        let Some(tenant) = self.tenant_for(&principal.tenant, &principal.id).filter(|_| is_person) else {
            return;
        };
        if !self.may_look_up(&tenant) {
            return;
        }
        let address = principal.id.clone();
        let has_other_address =
            !principal.email.is_empty() && !principal.email.eq_ignore_ascii_case(&address);
        let id = match &*self.find(&tenant, &address) {
            [first, ..] if only_if_missing => first.clone(),
            // The next request could not find the person by this name.
            [id] if has_other_address => {
                let problem =
                    format!("differs from the address that names the person: to change it, use the id {id}");
                return self.fail(AdminError::invalid("email", problem));
            }
            [id] => id.clone(),
            [] if has_other_address || self.is_in_use_as_id(&tenant, &address) => return,
            [] => match self.id_for_new(&tenant, &address) {
                Some(id) => id,
                None => return self.fail(AdminError::Internal { detail: "no id is left for a person" }),
            },
            several => return self.fail_as_ambiguous(&address, several),
        };
        if principal.email.is_empty() {
            principal.email.clone_from(&address);
        }
        principal.id = id.to_string();
        self.defined.insert((tenant, address.to_lowercase()), id);
    }
}

impl Resolver<'_> {
    /// For an operator's search in the audit trails of all tenants.
    fn name_in_any_tenant(&mut self, name: &mut String) {
        if !name.contains('@') || !self.may_look_up(&TenantId::system()) {
            return;
        }
        let tenants = || self.view.state.tenants.keys();
        if tenants().any(|tenant| self.tenant_for(tenant.as_str(), name).is_none()) {
            return;
        }
        match &*tenants().flat_map(|tenant| self.find(tenant, name)).collect::<Vec<_>>() {
            [] => {}
            [id] => *name = id.to_string(),
            several => self.fail_as_ambiguous(name, several),
        }
    }
}
