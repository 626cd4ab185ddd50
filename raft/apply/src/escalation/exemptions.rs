//! The terms on which a principal has, or can take, a role that a mask or inspection rule exempts.

use only1mcp_domain::ids::RoleId;
use only1mcp_domain::model::{Approval, Grant, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::time::TimestampMs;

use super::rights::{Right, Rights, Source};
use crate::escalation::entitlement::checks_own_gains;

pub(super) struct Exemption<'s> {
    membership: Right<'s>,
    grant: &'s Grant,
    starts_at: Option<TimestampMs>,
}

/// Returns each way from these grants to one of `roles` that needs nobody's approval.
pub(super) fn find<'s>(
    rights: Rights<'s>,
    grants: impl Iterator<Item = &'s Grant>,
    roles: &[RoleId],
) -> Result<Vec<Exemption<'s>>, Rejection> {
    let (state, mut found) = (rights.state, Vec::new());
    for grant in grants.filter(|_| !roles.is_empty() && checks_own_gains(state)) {
        let holder = state.principals.get(&(grant.tenant.clone(), grant.principal.clone()));
        let starts_at = grant.starts_at.max(Some(state.log_time));
        for mut membership in rights.with_reach(rights.of_grant(grant, None)?)? {
            rights.steps.take(roles.len())?;
            if matches!(membership.source, Source::Direct | Source::BreakGlass(_))
                && membership.role.is_some_and(|role| roles.contains(role))
            {
                if let Some(holder) = holder.filter(|_| membership.terms.projects.is_some()) {
                    membership.terms.limit_to_projects(&holder.value.projects);
                }
                found.push(Exemption { membership, grant, starts_at });
            }
        }
    }
    Ok(found)
}

/// Whether each of `new` holds only when one of `old` does.
pub(super) fn are_within<'s>(
    rights: Rights<'s>,
    new: &[Exemption<'s>],
    old: &[Exemption<'s>],
) -> Result<bool, Rejection> {
    let weight = |all: &[Exemption<'s>]| all.iter().map(|one| one.membership.weight()).sum::<usize>();
    rights.steps.take(weight(new).saturating_mul(weight(old)))?;
    Ok(new.iter().all(|new| old.iter().any(|old| old.includes(new))))
}

impl Exemption<'_> {
    fn includes(&self, new: &Self) -> bool {
        let ends_early =
            self.grant.is_from_group() || self.grant.id.as_str().starts_with(Approval::MADE_ID_PREFIX);
        let is_copy = self.grant.principal == new.grant.principal && self.grant.id != new.grant.id;
        // As for reading, call conditions count, but hourly and daily limits do not.
        let missing = self.membership.limit_missing_from(&new.membership, &Permission::GlobalRead, true);
        missing.is_none()
            && !(ends_early && is_copy)
            && self.starts_at <= new.starts_at
            && [Source::Direct, new.membership.source].contains(&self.membership.source)
    }
}
