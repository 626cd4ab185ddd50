//! Principals: users and service accounts.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{ApiKeyId, GrantId, PrincipalId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{
    ApiKey, AttributionTarget, Credential, Grant, Link, Permission, Principal, PrincipalKind, Quota,
    ResourceQuotas, ScimUser, SlotPart,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::state::{State, Versioned};

use crate::audit::Report;
use crate::authority::{Required, check_needed};
use crate::change::Change;
use crate::describe::texts_by_name;
use crate::escalation::disabling;
use crate::json::Object;
use crate::kinds::tenant::not_found;
use crate::kinds::{api_key, attribution};
use crate::people::ending;
use crate::records::{Kind, WriteMode, check_capacity};
use crate::stops::{self, Switches};
use crate::subject;
use crate::validate::{Check, distinct, ensure, filled, list, text};

impl Kind for Principal {
    const PUT_EVENT: EventKind = EventKind::DataModification;
    const DELETE_EVENT: EventKind = EventKind::DataDeletion;
    const PERMISSION: Permission = Permission::UserModify;
    const SIZED_FROM_LEVEL: u32 = 0;
    const GIVES_AUTHORITY: bool = true;

    type Options = ();

    fn switches(&mut self) -> Switches<'_> {
        Switches::of(&mut self.enabled)
    }

    /// What a directory has disabled, it can create again.
    fn keep_stop(&self, change: &mut Change<'_>) {
        stops::keep_accounts(change, &self.tenant, &self.id);
        if stops::is_stopped(change.state, &self.tenant, &self.id)
            || !change.state.is_deprovisioned(&self.tenant, &self.id)
        {
            stops::keep_principal(change, self);
        }
    }

    fn describe(&self, level: u32) -> String {
        let kind = match self.kind {
            PrincipalKind::Person => "person",
            PrincipalKind::Service => "service",
        };
        let object = Object::new().text("id", &self.id).text("kind", kind);
        // If they are encrypted, both are in the event's encrypted parts instead.
        let object = if self.personal.is_some() {
            object
        } else {
            object.text("display_name", &self.display_name).text("email", &self.email)
        };
        object
            .texts("projects", &self.projects)
            .object(
                "attributes",
                texts_by_name(&only1mcp_domain::free_text::recorded_values(level, &self.attributes)),
            )
            .flag("enabled", self.enabled)
            .bounded()
    }

    fn redacted_changes(&self, old: &Self) -> Vec<(&'static str, bool)> {
        vec![("attributes", self.attributes != old.attributes)]
    }

    fn needed_to_put(&self, state: &State, must: WriteMode) -> Required {
        let creates = match must {
            WriteMode::Create => true,
            WriteMode::Change => false,
            WriteMode::Either => !state.principals.contains_key(&self.key()),
        };
        if creates {
            Self::needed_to_create(&self.tenant)
        } else {
            Required::within(&self.tenant, Self::PERMISSION)
        }
    }

    fn needed_to_create(tenant: &TenantId) -> Required {
        Required::within(tenant, Permission::UserCreate)
    }

    fn needed_to_delete(tenant: &TenantId) -> Required {
        Required::within(tenant, Permission::UserDelete)
    }

    fn check(&self, _state: &State, old: Option<&Self>, (): &()) -> Check {
        // Only service accounts may have the second factor waived.
        ensure(old.is_none_or(|old| old.kind == self.kind), "kind", "cannot be changed")?;
        text("display_name", &self.display_name, limits::LABEL_BYTES_MAX)?;
        text("email", &self.email, limits::LABEL_BYTES_MAX)?;
        list("projects", self.projects.len())?;
        distinct("projects", &self.projects)?;
        list("attributes", self.attributes.len())?;
        for (name, value) in &self.attributes {
            filled("attributes", name, limits::NAME_BYTES_MAX)?;
            text("attributes", value, limits::ATTRIBUTE_BYTES_MAX)?;
        }
        Ok(())
    }

    fn quota(quotas: &ResourceQuotas) -> Option<(Quota, &'static str)> {
        Some((quotas.max_users, "users in this tenant by its quota"))
    }

    /// The time of creation stays.
    fn accept(&self, change: &mut Change<'_>, old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        if old.is_none() {
            subject::check_capacity(change.state, self)?;
        }
        if self.enabled && change.state.has_departed(&self.key()) {
            check_capacity::<Self>(change.state, &self.tenant)?;
        }
        // Setting the email address decides who can claim the record, and `apply` cannot see whether an encrypted one
        // changes.
        let by_hand = matches!(change.entry.command, Command::Record(_) | Command::Change(_));
        if by_hand && old.is_some() && self.enabled && can_be_claimed(change.state, self) {
            api_key::may_act_as(change, &self.tenant, &self.id)?;
        }
        if by_hand && ending::is_supported(change.state) {
            check_return(change, self, old)?;
        }
        let accepted = subject::accept_record(change, self)?;
        end_invitation_to_other_address(change, self);
        Ok(Self { created_at: old.map_or(self.created_at, |old| old.created_at), ..accepted })
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        mut report: Report,
    ) -> Result<Report, Rejection> {
        if old.is_none() {
            ending::count_new_holder(change, (&self.tenant, &self.id));
        }
        if !self.enabled && old.is_some_and(|old| old.enabled) && ending::is_supported(change.state) {
            let keys = ending::end_sessions(change, (&self.tenant, &self.id));
            report = report.detail("ended_logins", keys.to_string());
        }
        disabling::record(change, self, old);
        stops::follow_principal(change, self);
        Ok(report
            .personal(SlotPart::Before, old.and_then(|old| old.personal.as_ref()))
            .personal(SlotPart::After, self.personal.as_ref()))
    }

    /// The grants and keys of a principal are deleted with it.
    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        let report = report.personal(SlotPart::Before, self.personal.as_ref());
        if ending::is_supported(change.state) {
            ending::vacate(change, (&self.tenant, &self.id));
        }
        delete_grants_and_keys(change, &self.tenant, &self.id, report)
    }
}

/// Ends it for good, so that it does not work again if the address is changed back.
fn end_invitation_to_other_address(change: &mut Change<'_>, person: &Principal) {
    let has_moved = match &person.personal {
        Some(encrypted) => encrypted.ends_invitation,
        None => change.state.is_invited_elsewhere(person),
    };
    let old = has_moved.then(|| change.state.credential(&person.tenant, &person.id));
    if let Some(old) = old.filter(|old| old.open_invitation.is_some()) {
        let version = old.version.saturating_add(1);
        change.put(Credential { invitation: String::new(), open_invitation: None, version, ..old });
    }
}

/// Checks an administrator's write that reuses an id, or overrules a directory.
fn check_return(change: &Change<'_>, new: &Principal, old: Option<&Principal>) -> Check {
    let Some(old) = old else {
        check_budgets(change.state, new)?;
        let is_held = change.state.subjects.get(&new.key()).is_some_and(|subject| !subject.hold.is_empty());
        return ensure(!is_held, "id", "is reserved for a deleted principal: choose another id");
    };
    if change.is_judged && new.enabled && !old.enabled && change.state.is_deprovisioned(&new.tenant, &new.id)
    {
        let need = Required::within(&new.tenant, Permission::GlobalAdmin);
        return check_needed(change.judged_by(), &need, change.actor());
    }
    Ok(())
}

/// Checks that no budget of an earlier holder of the id is left. Unlike the records in `references.rs`, a budget may name a
/// principal that does not exist yet.
fn check_budgets(state: &State, new: &Principal) -> Check {
    let is_supported = state.feature_level() >= limits::release_35::DELEGATION;
    let Some(vacated_at) = state.vacated_at(&new.tenant, &new.id).filter(|_| is_supported) else {
        return Ok(());
    };
    let left = of_tenant(&state.budgets, &new.tenant)
        .find(|budget| budget.scope.principal.as_ref() == Some(&new.id) && budget.created_at <= vacated_at);
    left.map_or(Ok(()), |budget| {
        Err(Rejection::InUse {
            kind: "the id of the deleted principal".to_owned(),
            id: new.id.to_string(),
            by: format!("budget {} of {}: delete it first, or choose another id", budget.id, budget.tenant),
        })
    })
}

/// Whether a first login can claim the record by its email address. Since release 36, the proposer's check of a new
/// address is enough.
fn can_be_claimed(state: &State, person: &Principal) -> bool {
    (limits::release_17::PEOPLE..limits::RELEASE_36).contains(&state.feature_level())
        && person.kind == PrincipalKind::Person
        && of_tenant(&state.plain.providers, &person.tenant).any(|provider| {
            !provider.mail_domains.is_empty() && (provider.enabled || ending::is_supported(state))
        })
        && state.can_be_adopted(&person.tenant, &person.id)
}

/// Deletes the grants and keys of a deleted principal, and lists them in the report.
fn delete_grants_and_keys(
    change: &mut Change<'_>,
    tenant: &TenantId,
    id: &PrincipalId,
    report: Report,
) -> Report {
    let grants: Vec<GrantId> = change.state.lookup.grants_of(tenant, id).cloned().collect();
    let keys: Vec<ApiKeyId> = change.state.lookup.keys_of(tenant, id).cloned().collect();
    grants.iter().for_each(|grant| change.remove::<Grant>(&(tenant.clone(), grant.clone())));
    crate::approvals::remove_requested_texts(change, tenant);
    keys.iter().for_each(|key| change.remove::<ApiKey>(key));
    keys.iter().for_each(|key| super::exposure::forget(change, tenant, key));
    keys.iter().for_each(|key| attribution::forget(change, tenant, AttributionTarget::Key(key.as_str())));
    attribution::forget(change, tenant, AttributionTarget::Principal(id.as_str()));
    super::budget_override::forget_of_principal(change, tenant, id);
    let links: Vec<RecordId> = change.state.lookup.links_of(tenant, id).cloned().collect();
    links.into_iter().for_each(|link| change.remove::<Link>(&(tenant.clone(), link)));
    let own = (tenant.clone(), RecordId::from(id));
    change.remove::<Credential>(&own);
    change.remove::<ScimUser>(&own);
    super::upstream_login::forget_of(change, tenant, id);
    crate::people::lease::remove_of(change, (tenant, id));
    report
        .detail("deleted_grants", joined(&grants))
        .detail("deleted_grant_count", grants.len().to_string())
        .detail("revoked_keys", joined(&keys))
        .detail("revoked_key_count", keys.len().to_string())
}

/// Removes a principal with its grants and keys, and lists them in the report.
pub(crate) fn remove_with_grants_and_keys(
    change: &mut Change<'_>,
    tenant: &TenantId,
    id: &PrincipalId,
    report: Report,
) -> Report {
    let report = delete_grants_and_keys(change, tenant, id, report);
    let person = (tenant.clone(), id.clone());
    crate::homes::remove_of_owner(change, &person);
    change.remove::<Principal>(&person);
    change.policy_changed(Some(tenant));
    report
}

fn joined<T: AsRef<str>>(ids: &[T]) -> String {
    ids.iter().map(AsRef::as_ref).collect::<Vec<_>>().join(" ")
}

pub(crate) fn find<'s>(
    state: &'s State,
    tenant: &TenantId,
    id: &PrincipalId,
) -> Result<&'s Versioned<Principal>, Rejection> {
    state.principals.get(&(tenant.clone(), id.clone())).ok_or_else(|| not_found("principal", id.as_str()))
}
