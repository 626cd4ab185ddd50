//! Finds persons by email address: a file may give a role to a person who exists under another id.

use std::collections::BTreeMap;

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use pb::record::Kind;

use super::access::needed_to_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::subjects::open_principal;

/// The ids of persons whom a request names by email address.
#[derive(Default)]
pub(super) struct People(BTreeMap<(TenantId, String), PrincipalId>);

impl People {
    /// Looks for those whom the request creates only if they are missing, and who have no record under that id.
    pub(super) fn find(
        core: &Core,
        call: &AdminCall,
        view: &View,
        records: &[pb::WantedRecord],
    ) -> Result<Self, AdminError> {
        let mut wanted: BTreeMap<TenantId, Vec<&m::Principal>> = BTreeMap::new();
        for record in records.iter().filter(|record| record.only_if_missing) {
            let Some(Kind::Principal(person)) = record.record.as_ref().and_then(|r| r.kind.as_ref()) else {
                continue;
            };
            let tenant = call.tenant(&person.tenant)?;
            let id = PrincipalId::new(&person.id).map(|id| (tenant.clone(), id));
            let is_new = id.is_ok_and(|id| !view.state.principals.contains_key(&id));
            if is_new && !person.email.is_empty() {
                wanted.entry(tenant).or_default().push(person);
            }
        }
        let mut found = Self::default();
        // Nobody is yet in a tenant that the same request creates.
        wanted.retain(|tenant, _| view.state.tenants.contains_key(tenant));
        for (tenant, persons) in wanted {
            core.authorize_need(call, view, &tenant, &needed_to_read("principal"))?;
            let mut by_mail: BTreeMap<String, PrincipalId> = BTreeMap::new();
            for known in view.state.principals_of(&tenant) {
                let mail = open_principal(core, &view.state, known).email.to_lowercase();
                if !mail.is_empty() {
                    by_mail.entry(mail).or_insert_with(|| known.id.clone());
                }
            }
            for person in persons {
                if let Some(id) = by_mail.get(&person.email.to_lowercase()) {
                    found.0.insert((tenant.clone(), person.id.clone()), id.clone());
                }
            }
        }
        Ok(found)
    }

    /// Returns the id under which the person exists, if it is another one.
    pub(super) fn known_as(&self, tenant: &TenantId, id: &str) -> Option<&PrincipalId> {
        self.0.get(&(tenant.clone(), id.to_owned()))
    }

    /// Gives a grant to the person who exists under another id.
    pub(super) fn redirect(&self, call: &AdminCall, record: &mut pb::Record) -> Result<(), AdminError> {
        if let Some(Kind::Grant(grant)) = &mut record.kind
            && let Some(id) = self.known_as(&call.tenant(&grant.tenant)?, &grant.principal)
        {
            grant.principal = id.to_string();
        }
        Ok(())
    }
}
