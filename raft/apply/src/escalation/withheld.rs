//! Withholds grants from issued keys. Up to release 35, a new grant counts for such a key only if its issuer could
//! have given all of it. From then on, `later_rights.rs` decides.

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use only1mcp_domain::audit::{AuditEvent, EventKind, EventResource, Severity};
use only1mcp_domain::ids::{GrantId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, Approval, Grant, Issuer};
use only1mcp_domain::state::Versioned;

use super::entitlement::{Entitlement, Recipient};
use super::own_rules;
use crate::activity_event::{detail, event_by_node};
use crate::change::Change;
use crate::escalation::entitlement::{checks_delegation, follows_holders};
use crate::escalation::issuer::issuer_name;
use crate::records::fits_row;
use crate::validate::Check;

/// Runs after every entry, so that it sees the grants of logins, SCIM and approvals too.
pub(crate) fn follow_grants(change: &mut Change<'_>, before: &OrdMap<(TenantId, GrantId), Versioned<Grant>>) {
    if before.ptr_eq(&change.state.grants) || change.state.feature_level() < limits::release_35::AUTHORITY {
        return;
    }
    let after = change.state.grants.clone();
    for item in before.diff(&after) {
        let (old, new) = match item {
            DiffItem::Add(_, new) => (None, Some(&new.value)),
            DiffItem::Remove(_, old) => (Some(&old.value), None),
            DiffItem::Update { old: (_, old), new: (_, new) } => (Some(&old.value), Some(&new.value)),
        };
        if follows_holders(change.state) {
            let left = old.filter(|old| new.is_none_or(|new| new.principal != old.principal));
            left.into_iter().for_each(|grant| forget(change, grant));
        } else if old.map(|old| (&old.principal, &old.role)) != new.map(|new| (&new.principal, &new.role)) {
            old.into_iter().for_each(|grant| forget(change, grant));
            new.into_iter().for_each(|grant| withhold(change, grant));
        }
    }
}

fn issued_keys(change: &Change<'_>, grant: &Grant) -> Vec<ApiKey> {
    let keys = change.state.keys_of(&grant.tenant, &grant.principal);
    keys.filter(|key| key.issuer().is_some() && change.state.may_be_valid(key)).cloned().collect()
}

fn forget(change: &mut Change<'_>, grant: &Grant) {
    for mut key in
        issued_keys(change, grant).into_iter().filter(|key| key.withheld_grants().contains(&grant.id))
    {
        key.terms.iter_mut().for_each(|terms| terms.set_withheld(&grant.id, None));
        change.put(key);
        change.policy_changed(Some(&grant.tenant));
    }
}

/// An approver has allowed this one tool to whoever asked for it, usually with that very key.
pub(super) fn is_approved_tool(grant: &Grant) -> bool {
    [grant.id.as_str(), grant.role.as_str()].iter().all(|id| id.starts_with(Approval::MADE_ID_PREFIX))
}

fn withhold(change: &mut Change<'_>, grant: &Grant) {
    for key in issued_keys(change, grant).into_iter().filter(|_| !is_approved_tool(grant)) {
        if key.issuer().is_some_and(|issuer| could_give(change, issuer, &key, grant).is_err()) {
            let mut limited = key.clone();
            limited.terms.iter_mut().for_each(|terms| terms.withheld_grants.push(grant.id.clone()));
            store(change, key, limited, &grant.id);
        }
    }
}

/// Stores a key from which more of a grant is withheld, or revokes it if its row would be too large.
pub(super) fn store(change: &mut Change<'_>, old: ApiKey, limited: ApiKey, grant: &GrantId) {
    let fits = fits_row(&limited).is_ok();
    let mut event = key_event(change, &old, if fits { "api_key.withhold_grant" } else { "api_key.revoke" });
    event.details.push(detail("grant", grant.as_str()));
    let key = if fits { limited } else { ApiKey { revoked_at: Some(change.now()), ..old } };
    change.put(key);
    change.policy_changed(Some(&event.tenant));
    change.seal(&event);
}

/// The event for a key that is limited or revoked because of its issuer.
pub(super) fn key_event(change: &Change<'_>, key: &ApiKey, action: &str) -> AuditEvent {
    AuditEvent {
        kind: EventKind::PermissionChanged,
        severity: Severity::Warning,
        tenant: key.tenant.clone(),
        action: action.to_owned(),
        resource: EventResource { kind: "api_key".to_owned(), id: key.id.to_string() },
        details: vec![
            detail("principal", key.principal.as_str()),
            detail("issued_by", key.issuer().map(issuer_name).unwrap_or_default()),
        ],
        ..event_by_node(change, change.node(), change.now())
    }
}

fn could_give(change: &Change<'_>, issuer: &Issuer, key: &ApiKey, grant: &Grant) -> Check {
    // A scoped login can be the issuer of its owner's key, and the grant must not justify itself.
    let mut issuer = issuer.clone();
    issuer.excluded_grants.push(grant.id.clone());
    let rights = change.rights(&grant.tenant);
    let mut given = rights.with_reach(rights.of_grant(grant, None)?)?;
    given.iter_mut().for_each(|right| right.end_at(key.renewable_until()));
    let entitled = Entitlement::of(&issuer, rights)?;
    if checks_delegation(change.state) {
        own_rules::check_acting_as(rights, &entitled.issuer, &grant.principal, std::iter::once(grant))?;
    }
    entitled.check(&[], &given, Recipient::Other)
}
