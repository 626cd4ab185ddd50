//! The conditions and the expiry of a right, joined along a grant and its roles.

use std::collections::BTreeSet;

use ipnet::IpNet;
use only1mcp_domain::ids::{GrantId, ProjectId, RecordId, RoleId};
use only1mcp_domain::model::{CallConditions, Constraints, Permission, TimeWindow};
use only1mcp_domain::time::TimestampMs;

/// The record that sets a limit. Each has its own counters.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Carrier<'s> {
    Grant(&'s GrantId),
    Role(&'s RoleId),
}

/// The default is unconditional and permanent. `None` is no limit.
#[derive(Clone, Default)]
pub(super) struct Terms<'s> {
    pub(super) ends_at: Option<TimestampMs>,
    pub(super) second_factor: bool,
    networks: Vec<&'s [IpNet]>,
    windows: Vec<&'s TimeWindow>,
    pub(super) projects: Option<BTreeSet<&'s ProjectId>>,
    servers: Option<BTreeSet<&'s RecordId>>,
    calls: Vec<&'s CallConditions>,
    requests_per_hour: Option<u32>,
    cost_daily_pico_usd: Option<i128>,
    counters: Vec<(Carrier<'s>, &'s Constraints)>,
}

impl<'s> Terms<'s> {
    pub(super) fn until(ends_at: Option<TimestampMs>) -> Self {
        Self { ends_at, ..Self::default() }
    }

    pub(super) fn and(mut self, constraints: &'s Constraints, carrier: Carrier<'s>) -> Self {
        // Without `..`, so that a new constraint cannot be forgotten.
        let Constraints {
            time_window,
            ip_allowlist,
            mfa_required,
            allowed_projects,
            allowed_servers,
            calls,
            max_requests_per_hour,
            cost_limit_daily_pico_usd,
        } = constraints;
        self.second_factor |= mfa_required;
        self.networks.extend(ip_allowlist.as_deref());
        self.windows.extend(time_window);
        narrow(&mut self.projects, allowed_projects.as_deref());
        narrow(&mut self.servers, allowed_servers.as_deref());
        self.calls.extend(calls.as_deref());
        self.requests_per_hour = lower(self.requests_per_hour, *max_requests_per_hour);
        self.cost_daily_pico_usd = lower(self.cost_daily_pico_usd, *cost_limit_daily_pico_usd);
        if max_requests_per_hour.is_some() || cost_limit_daily_pico_usd.is_some() {
            self.counters.push((carrier, constraints));
        }
        self
    }

    pub(super) fn limit_to_projects(&mut self, projects: &'s [ProjectId]) {
        narrow(&mut self.projects, Some(projects));
    }

    /// Adds the conditions of `other` that decide whether an administrative request can use it.
    pub(super) fn and_access_of(mut self, other: &Self) -> Self {
        self.second_factor |= other.second_factor;
        self.networks.extend(&other.networks);
        self.windows.extend(&other.windows);
        if !other.allow_administration() {
            self.projects = Some(BTreeSet::new());
        }
        self
    }

    /// For a right with which no call is made, so that it is within any limit.
    pub(super) fn without_calls_of_its_own(self) -> Self {
        Self { requests_per_hour: Some(0), cost_daily_pico_usd: Some(0), ..self }
    }

    /// The hourly request limit and the daily cost limit.
    pub(super) fn limits(&self) -> (Option<u32>, Option<i128>) {
        (self.requests_per_hour, self.cost_daily_pico_usd)
    }

    /// Whether an administrative request, which names no project and no virtual server, can use the right.
    pub(super) fn allow_administration(&self) -> bool {
        self.projects.is_none() && self.servers.is_none()
    }

    /// Whether the right is limited to virtual servers, and this is one of them.
    pub(super) fn name_server(&self, id: &RecordId) -> bool {
        self.servers.as_ref().is_some_and(|servers| servers.contains(id))
            || self.calls.iter().any(|calls| calls.servers.contains(id))
    }

    /// The number of values that a copy or a comparison touches.
    pub(super) fn weight(&self) -> usize {
        let networks: usize = self.networks.iter().map(|list| list.len()).sum();
        let arguments: usize = self.calls.iter().map(|calls| calls.arguments.len() + 1).sum();
        let names =
            self.projects.as_ref().map_or(0, BTreeSet::len) + self.servers.as_ref().map_or(0, BTreeSet::len);
        1 + networks + arguments + names + self.windows.len()
    }

    /// Names a limit on the use of `permission` that these terms have and `given` lacks.
    pub(super) fn use_limit_missing_from(
        &self,
        given: &Self,
        permission: &Permission,
    ) -> Option<&'static str> {
        use Permission::{GlobalRead, ToolView};
        let calls = permission.allows_calls();
        let lists = calls || matches!(permission, GlobalRead | ToolView(_));
        first_missing([
            (is_within(given.ends_at, self.ends_at), "expiry"),
            (is_subset(given.projects.as_ref(), self.projects.as_ref()), "projects"),
            (is_subset(given.servers.as_ref(), self.servers.as_ref()), "virtual servers"),
            (!lists || self.calls.iter().all(|held| given.calls.contains(held)), "call conditions"),
            (!calls || is_within(given.requests_per_hour, self.requests_per_hour), "hourly request limit"),
            (!calls || is_within(given.cost_daily_pico_usd, self.cost_daily_pico_usd), "daily cost limit"),
        ])
    }

    /// Whether calls under `given` count toward the same hourly and daily limits as calls under these terms.
    pub(super) fn share_counters_with(&self, given: &Self, permission: &Permission) -> bool {
        !permission.allows_calls()
            || given.requests_per_hour == Some(0)
            || self.counters.iter().all(|(carrier, held)| {
                given.counters.iter().any(|(other, new)| {
                    other == carrier
                        && is_within(new.max_requests_per_hour, held.max_requests_per_hour)
                        && is_within(new.cost_limit_daily_pico_usd, held.cost_limit_daily_pico_usd)
                })
            })
    }

    /// Names a condition on the request that these terms have and `given` lacks.
    pub(super) fn request_condition_missing_from(&self, given: &Self) -> Option<&'static str> {
        let is_kept = |held: &&[IpNet]| {
            let is_inside = |network: &IpNet| held.iter().any(|wider| wider.contains(network));
            given.networks.iter().any(|list| list.iter().all(is_inside))
        };
        first_missing([
            (given.second_factor || !self.second_factor, "second factor"),
            (self.networks.iter().all(is_kept), "networks"),
            (self.windows.iter().all(|held| given.windows.contains(held)), "time window"),
        ])
    }
}

fn first_missing<const N: usize>(limits: [(bool, &'static str); N]) -> Option<&'static str> {
    limits.into_iter().find(|(is_kept, _)| !is_kept).map(|(_, name)| name)
}

/// The lower of two limits.
pub(super) fn lower<T: Ord>(one: Option<T>, other: Option<T>) -> Option<T> {
    one.into_iter().chain(other).min()
}

/// Whether one limit is at least as strict as another.
pub(super) fn is_within<T: Ord>(limit: Option<T>, other: Option<T>) -> bool {
    other.is_none_or(|other| limit.is_some_and(|limit| limit <= other))
}

fn is_subset<T: Ord>(set: Option<&BTreeSet<T>>, other: Option<&BTreeSet<T>>) -> bool {
    other.is_none_or(|other| set.is_some_and(|set| set.is_subset(other)))
}

fn narrow<'s, T: Ord>(set: &mut Option<BTreeSet<&'s T>>, to: Option<&'s [T]>) {
    if let Some(to) = to {
        *set = Some(to.iter().filter(|one| set.as_ref().is_none_or(|set| set.contains(one))).collect());
    }
}
