//! Keeps the locations of home directories. A node deletes a directory once its location is gone.

use only1mcp_domain::ids::{PrincipalId, TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ClaimHome, DeleteHomes, HomeId, HomeLocation};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::row::{RowKey, RowValue};
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::tenant::not_found;
use crate::validate::{Check, ensure, invalid};

pub(super) fn claim(change: &mut Change<'_>, claim: &ClaimHome) -> Result<Report, Rejection> {
    check_level(change)?;
    let ClaimHome { home, generation, directory } = claim;
    ensure(change.state.home_generation(home) == Some(*generation), "home", "has ended")?;
    ensure(!change.state.homes.contains_key(home), "home", "is claimed already")?;
    let node = change.state.nodes.get(&change.node()).ok_or_else(|| invalid("node", "is not a member"))?;
    let location = HomeLocation { node: node.value.name.clone(), directory: *directory };
    let report = described(Some(&location.node), home.owner.as_ref());
    change.write(RowValue::Home { home: home.clone(), location: location.clone() });
    change.state.homes.insert(home.clone(), location);
    Ok(report)
}

pub(super) fn delete(change: &mut Change<'_>, filter: &DeleteHomes) -> Result<Report, Rejection> {
    check_level(change)?;
    let DeleteHomes { tenant, upstream, owner, node } = filter;
    ensure(owner.is_some() || node.is_some(), "node", "is missing, and so is the principal")?;
    // Naming a node says that its data is gone already.
    if node.is_none() {
        check_holds(change.state, |home| home.is_of(tenant, upstream) && home.owner == *owner)?;
    }
    let deleted = remove_where(change, |home, location| {
        home.is_of(tenant, upstream)
            && (owner.is_none() || home.owner == *owner)
            && node.as_ref().is_none_or(|node| *node == location.node)
    });
    if deleted == 0 {
        return Err(not_found("home directory of upstream", upstream.as_str()));
    }
    Ok(described(node.as_ref(), owner.as_ref()).detail("deleted", deleted.to_string()))
}

pub(super) fn remove_of_upstream(change: &mut Change<'_>, tenant: &TenantId, upstream: &UpstreamId) {
    remove_where(change, |home, _| home.is_of(tenant, upstream));
}

/// Refuses to delete the directories of a person under a legal hold.
pub(super) fn check_holds(state: &State, matches: impl Fn(&HomeId) -> bool) -> Check {
    let mut owners = state.homes.keys().filter(|home| matches(home)).filter_map(|home| home.owner.as_ref());
    owners.find(|owner| is_held(state, owner)).map_or(Ok(()), |(tenant, id)| {
        Err(Rejection::InUse {
            kind: "the home directory of".to_owned(),
            id: format!("{tenant}/{id}"),
            by: "a legal hold: release it first, or disable the upstream instead".to_owned(),
        })
    })
}

fn is_held(state: &State, owner: &(TenantId, PrincipalId)) -> bool {
    state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS
        && state.subjects.get(owner).is_some_and(|subject| !subject.hold.is_empty())
}

/// A legal hold keeps them until it is released.
pub(super) fn remove_of_owner(change: &mut Change<'_>, owner: &(TenantId, PrincipalId)) {
    if is_held(change.state, owner) {
        return;
    }
    let homes = change.state.homes.clone();
    let Some((any, _)) = homes.get_min() else { return };
    let middle = HomeId { owner: Some(owner.clone()), ..any.clone() };
    let is_own = |(home, _): &(&HomeId, &HomeLocation)| home.owner == middle.owner;
    let before = homes.range(..middle.clone()).rev().take_while(is_own);
    for (home, _) in before.chain(homes.range(middle.clone()..).take_while(is_own)) {
        remove(change, home);
    }
}

fn remove_where(change: &mut Change<'_>, matches: impl Fn(&HomeId, &HomeLocation) -> bool) -> usize {
    let matching = change.state.homes.iter().filter(|(home, location)| matches(home, location));
    let homes: Vec<HomeId> = matching.map(|(home, _)| home.clone()).collect();
    homes.iter().for_each(|home| remove(change, home));
    homes.len()
}

fn remove(change: &mut Change<'_>, home: &HomeId) {
    change.state.homes.remove(home);
    change.erase(RowKey::home(home));
}

fn described(node: Option<&String>, owner: Option<&(TenantId, PrincipalId)>) -> Report {
    let owner = owner.map(|(tenant, id)| ("owner", format!("{tenant}/{id}")));
    let details = node.map(|node| ("node", node.clone())).into_iter().chain(owner);
    details.fold(Report::changed(None, None), |report, (name, value)| report.detail(name, value))
}

fn check_level(change: &Change<'_>) -> Check {
    let is_supported = change.state.feature_level() >= limits::RELEASE_36;
    ensure(is_supported, "command", "needs feature level 36: run `ctl cluster upgrade finish`")
}
