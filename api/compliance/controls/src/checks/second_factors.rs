//! Checks every path to a privileged role for a second factor.

use std::collections::BTreeSet;

use only1mcp_domain::ids::RoleId;
use only1mcp_domain::lookup::{of_tenant, role};
use only1mcp_domain::model::CheckStatus::{NotMet, Outside};
use only1mcp_domain::model::{Grant, Permission, Principal, PrincipalKind, Role};

use super::{ASK_OPERATOR, Definition, Exception, Subject, names, when};

/// The permissions that change who may do what, or that read the audit trail.
static PRIVILEGED: [Permission; 14] = [
    Permission::GlobalAdmin,
    Permission::GlobalRead,
    Permission::ServerCreate,
    Permission::ServerDelete,
    Permission::ServerModify,
    Permission::AuditView,
    Permission::AuditExport,
    Permission::AuditDelete,
    Permission::UserCreate,
    Permission::UserDelete,
    Permission::UserModify,
    Permission::UserImpersonate,
    Permission::RoleAssign,
    Permission::RecordingView,
];

const REQUIRE: &str =
    "Have an administrator enroll a second factor, then add the roles to `mfa_roles` of the login policy.";

pub(crate) const SECOND_FACTORS: Definition = Definition {
    name: "second_factors",
    title: "Second factors",
    claim: "To manage users, grants or upstreams, or to read the audit trail or recordings, people need a \
            second factor, and service accounts a credential that expires.",
    not_covered: "Tool calls, budgets, the decisions of reviewers and approvers, access to a node's host, \
                  and what an identity provider counts as a second factor.",
    exceptions: &[
        Exception {
            id: "granted_role",
            status: NotMet,
            finding: "People can use these privileged roles without a second factor: {}.",
            remedy: REQUIRE,
            find: granted_roles,
        },
        Exception {
            id: "group_role",
            status: NotMet,
            finding: "Groups of an identity provider give these privileged roles without a second factor: \
                      {}.",
            remedy: REQUIRE,
            find: group_roles,
        },
        Exception {
            id: "offered_role",
            status: NotMet,
            finding: "Access offers or break-glass give these privileged roles without a second factor: \
                      {}.",
            remedy: REQUIRE,
            find: offered_roles,
        },
        Exception {
            id: "service_key",
            status: NotMet,
            finding: "These API keys of privileged service accounts need no second factor and never \
                      expire: {}.",
            remedy: "Replace each with `ctl key rotate ID --ttl 90d`, or revoke it.",
            find: service_keys,
        },
        Exception {
            id: "operators",
            status: NotMet,
            finding: "Operators have privileged access without a second factor.",
            remedy: ASK_OPERATOR,
            find: |subject| {
                [granted_roles, group_roles, offered_roles, service_keys]
                    .into_iter()
                    .find_map(|find| subject.among_operators(find))
            },
        },
        Exception {
            id: "nobody",
            status: Outside,
            finding: "No person in the tenant has a privileged role.",
            remedy: "Grant one to a person if the tenant is to administer itself.",
            find: |subject| {
                let roles: BTreeSet<&RoleId> = grants_of_people(subject).map(|grant| &grant.role).collect();
                when(!roles.into_iter().any(|id| is_privileged(subject, id, |_| false)))
            },
        },
    ],
};

/// Whether the role leads to a privileged permission by a path on which no role `is_guarded`.
fn is_privileged(subject: &Subject<'_>, start: &RoleId, is_guarded: impl Fn(&Role) -> bool) -> bool {
    let (mut seen, mut open) = (BTreeSet::from([start]), vec![start]);
    while let Some(id) = open.pop() {
        let Some(found) = role(subject.state, subject.tenant, id).filter(|found| !is_guarded(found)) else {
            continue;
        };
        if found.permissions.iter().any(|permission| PRIVILEGED.contains(permission)) {
            return true;
        }
        open.extend(found.inherits_from.iter().filter(|parent| seen.insert(*parent)));
    }
    false
}

pub(super) fn is_privileged_person<'s>(subject: &Subject<'s>, principal: &'s Principal) -> bool {
    principal.kind == PrincipalKind::Person
        && subject.grants_of(principal).any(|grant| is_privileged(subject, &grant.role, |_| false))
}

fn is_exposed(subject: &Subject<'_>, id: &RoleId) -> bool {
    let (state, tenant) = (subject.state, subject.tenant);
    !state.tenants.get(tenant).is_some_and(|record| record.value.constraints.mfa_required)
        && is_privileged(subject, id, |role| {
            role.constraints.mfa_required || state.policy_asks_second_factor(tenant, &role.id)
        })
}

fn exposed(subject: &Subject<'_>, roles: impl Iterator<Item = RoleId>) -> Option<String> {
    names(BTreeSet::from_iter(roles).into_iter().filter(|id| is_exposed(subject, id)))
}

fn grants_of_people<'s>(subject: &Subject<'s>) -> impl Iterator<Item = &'s Grant> {
    let people = subject.enabled_principals().filter(|one| one.kind == PrincipalKind::Person);
    people.flat_map(|person| subject.grants_of(person))
}

fn granted_roles(subject: &Subject<'_>) -> Option<String> {
    let grants = grants_of_people(subject).filter(|grant| !grant.conditions.mfa_required);
    exposed(subject, grants.map(|grant| grant.role.clone()))
}

fn group_roles(subject: &Subject<'_>) -> Option<String> {
    let providers = subject.state.browser_providers(subject.tenant);
    let mappings = providers.flat_map(|provider| subject.state.role_mappings(provider));
    exposed(subject, mappings.filter_map(|(_, id)| RoleId::new(id).ok()))
}

fn offered_roles(subject: &Subject<'_>) -> Option<String> {
    let offers = of_tenant(&subject.state.plain.access_offers, subject.tenant);
    exposed(subject, offers.flat_map(|offer| &offer.roles).cloned())
}

/// Whoever holds such a key administers with one factor, forever.
fn service_keys(subject: &Subject<'_>) -> Option<String> {
    let is_usable = |grant: &Grant| {
        if grant.waive_mfa {
            is_privileged(subject, &grant.role, |_| false)
        } else {
            !grant.conditions.mfa_required && is_exposed(subject, &grant.role)
        }
    };
    let services = subject.enabled_principals().filter(|one| one.kind == PrincipalKind::Service);
    let keys = services
        .filter(|one| subject.grants_of(one).any(is_usable))
        .flat_map(|one| subject.valid_keys_of(one));
    let lasting = keys.filter(|key| key.expires_at.is_none() && key.revoked_at.is_none());
    names(lasting.filter(|key| key.has_secret() && !key.is_for_tools_only()).map(|key| &key.id))
}
