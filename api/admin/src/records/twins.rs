//! One person per email address. It is checked here, because `apply` cannot read addresses.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::command::RecordWrite;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, Permission, Principal, PrincipalKind};

use super::RecordContext;
use crate::authority::RequiredAuthority;
use crate::error::AdminError;
use crate::subjects::open_principal;

impl RecordContext<'_> {
    pub(super) fn check_no_new_twin_in<'w>(
        &self,
        writes: impl Iterator<Item = &'w RecordWrite>,
    ) -> Result<(), AdminError> {
        let (mut written, mut deleted) = (Vec::new(), BTreeSet::new());
        for write in writes {
            match write {
                RecordWrite::Put { record, .. } => {
                    if let AnyRecord::Principal(person) = &**record {
                        written.push(person);
                    }
                }
                RecordWrite::Delete { kind, tenant, name, .. } => {
                    deleted.extend((kind == "principal").then_some((tenant, name.as_str())));
                }
            }
        }
        self.check_no_new_twin(&written, &deleted)
    }

    /// Refuses to give a person an address that another has once `written` are stored and `deleted` are gone. People who
    /// share one already stay editable.
    pub(crate) fn check_no_new_twin(
        &self,
        written: &[&Principal],
        deleted: &BTreeSet<(&TenantId, &str)>,
    ) -> Result<(), AdminError> {
        let Self { core, call, view } = *self;
        if view.state.feature_level() < limits::FEATURE_LEVEL_DEFAULTS {
            return Ok(());
        }
        let replaced: BTreeSet<_> = written.iter().map(|one| (&one.tenant, one.id.as_str())).collect();
        let mut by_address: BTreeMap<(&TenantId, String), Vec<&PrincipalId>> = BTreeMap::new();
        for one in written.iter().filter(|one| one.kind == PrincipalKind::Person && one.email.contains('@')) {
            by_address.entry((&one.tenant, one.email.to_lowercase())).or_default().push(&one.id);
        }
        // A file with thousands of new people decrypts each stopped one once.
        let opened = RefCell::new(BTreeMap::new());
        let address_of = |one: &Principal| {
            let open = || open_principal(core, &view.state, one).email;
            Some(opened.borrow_mut().entry((one.tenant.clone(), one.id.clone())).or_insert_with(open).clone())
        };
        for ((tenant, address), ids) in by_address {
            let stored = core.mail_index.find(&*core.ports.personal, &view.state, tenant, &address);
            let Some(new) = ids.iter().rfind(|id| !stored.contains(id)) else { continue };
            let stays = |id: &&PrincipalId| {
                !replaced.contains(&(tenant, id.as_str())) && !deleted.contains(&(tenant, id.as_str()))
            };
            let holder = stored.iter().filter(stays).chain(ids.iter().copied()).find(|id| id != new);
            // A deleted person who was disabled keeps the address. INVARIANT: P12
            let stop = view
                .state
                .stop_of_address(tenant, &address, address_of)
                .filter(|stop| stop.principal.as_ref().is_none_or(|id| id != *new && !stored.contains(id)));
            let problem = match (holder, stop) {
                (Some(holder), _) => format!(
                    "of {new} belongs to {holder}: use that person, enable them if they return, or remove their address first"
                ),
                (None, Some(stop)) => format!("of {new} is that of an offboarded person: {}", stop.remedy()),
                (None, None) => continue,
            };
            // Anybody else is refused the write itself, and must not learn who has the address.
            let may_write = RequiredAuthority::Either(Permission::UserCreate, Permission::UserModify);
            let may_learn = [may_write, RequiredAuthority::InTenant(Permission::GlobalRead)]
                .iter()
                .any(|need| core.may(call, view, tenant, need));
            if may_learn || !view.state.tenants.contains_key(tenant) {
                return Err(AdminError::invalid("email", problem));
            }
        }
        Ok(())
    }
}
