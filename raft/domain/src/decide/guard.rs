//! Checks constraints, which are prepared once, and returns which of them failed.

use std::net::IpAddr;

use ipnet::{IpNet, Ipv4Net};

use crate::agent::AgentId;
use crate::decide::calls::Calls;
use crate::decide::field_check::RegexCache;
use crate::decide::matched::MatchCache;
use crate::decide::{CallContext, Context, Reason};
use crate::ids::{ProjectId, RecordId};
use crate::model::{CallFlow, Constraints, Environment, TimeWindow};
use crate::time::{TimestampMs, Zones};

/// The minutes of a day. Local clocks show fewer than this.
const DAY_MINUTES: u16 = 1_440;

/// The request's context, with its address normalized.
pub(super) struct Facts<'a> {
    pub(super) now: TimestampMs,
    pub(super) ip: Option<IpAddr>,
    pub(super) mfa: bool,
    pub(super) project: Option<&'a ProjectId>,
    pub(super) server: Option<&'a RecordId>,
    zones: &'a dyn Zones,
    pub(super) call: CallContext<'a>,
    /// `None` for administration.
    pub(super) target: Option<ItemTarget<'a>>,
    pub(super) matched: MatchCache,
    pub(super) login_agent: Option<AgentId>,
    /// The caller's key is a login that its lapsed leases spare.
    pub(super) outlasts_lapse: bool,
}

/// The item that a request concerns.
pub(super) struct ItemTarget<'a> {
    pub(super) item: &'a str,
    /// It is only to be seen in a list.
    pub(super) is_listed: bool,
    pub(super) environments: Environments,
    pub(super) flow: CallFlow,
}

/// Those of a call's upstream and of its project.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Environments(u8);

impl Environments {
    pub(super) fn of(all: impl IntoIterator<Item = Environment>) -> Self {
        Self(all.into_iter().fold(0, |set, one| set | 1 << one as u8))
    }

    /// An empty list names all.
    pub(super) fn named(list: &[Environment]) -> Self {
        Self::of(if list.is_empty() { &Environment::ALL } else { list }.iter().copied())
    }

    pub(super) fn are_among(self, named: Self) -> bool {
        self.0 & !named.0 == 0
    }

    pub(super) fn meet(self, named: Self) -> bool {
        self.0 & named.0 != 0
    }
}

impl<'a> Facts<'a> {
    pub(super) fn new(context: &Context<'a>) -> Self {
        let CallContext { unknown, lenient, .. } = context.call;
        Self {
            now: context.now,
            ip: context.ip.filter(|_| !unknown.ip).map(|ip| ip.to_canonical()),
            mfa: if unknown.mfa { lenient } else { context.mfa },
            project: context.project.filter(|_| !unknown.project),
            server: context.server.filter(|_| !unknown.server),
            zones: context.zones,
            call: context.call,
            target: None,
            matched: MatchCache::default(),
            login_agent: None,
            outlasts_lapse: false,
        }
    }

    pub(super) fn expired(&self, expires_at: Option<TimestampMs>) -> bool {
        expires_at.is_some_and(|at| self.now >= at)
    }

    /// Whether the address is in one of `networks` (normalized), or could be.
    pub(super) fn is_within(&self, networks: &[IpNet]) -> bool {
        within(networks, self.ip) || (self.call.unknown.ip && self.call.lenient && !networks.is_empty())
    }

    /// Whether the request names one of `projects` (sorted), or could.
    pub(super) fn is_for(&self, projects: &[ProjectId]) -> bool {
        names_one(projects, self.project)
            || (self.call.unknown.project && self.call.lenient && !projects.is_empty())
    }

    /// Whether the request comes through one of `servers` (sorted), or could.
    fn is_through(&self, servers: &[RecordId]) -> bool {
        names_one(servers, self.server)
            || (self.call.unknown.server && self.call.lenient && !servers.is_empty())
    }
}

/// A set of failed conditions. A higher bit is harder to fix for the caller, from signing in with a second factor up to
/// a rule that an administrator must repair.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct Failures(u16);

impl Failures {
    pub(super) const NONE: Self = Self(0);
    pub(super) const MFA: Self = Self(1);
    pub(super) const ARGUMENT: Self = Self(1 << 1);
    pub(super) const ARGUMENT_MISSING: Self = Self(1 << 2);
    pub(super) const PROJECT: Self = Self(1 << 3);
    pub(super) const SERVER: Self = Self(1 << 4);
    pub(super) const IP: Self = Self(1 << 5);
    pub(super) const WINDOW: Self = Self(1 << 6);
    pub(super) const NOT_STARTED: Self = Self(1 << 7);
    pub(super) const ANNOTATION: Self = Self(1 << 8);
    pub(super) const ENVIRONMENT: Self = Self(1 << 9);
    pub(super) const UPSTREAM: Self = Self(1 << 10);
    pub(super) const AGENT: Self = Self(1 << 11);
    pub(super) const LAPSED: Self = Self(1 << 12);
    pub(super) const EXPIRED: Self = Self(1 << 13);
    pub(super) const BROKEN: Self = Self(1 << 14);

    /// Easiest first.
    const REASONS: [(Self, Reason); 15] = [
        (Self::MFA, Reason::MfaRequired),
        (Self::ARGUMENT, Reason::ArgumentNotAllowed),
        (Self::ARGUMENT_MISSING, Reason::ArgumentMissing),
        (Self::PROJECT, Reason::ProjectNotAllowed),
        (Self::SERVER, Reason::ServerNotAllowed),
        (Self::IP, Reason::IpNotAllowed),
        (Self::WINDOW, Reason::OutsideTimeWindow),
        (Self::NOT_STARTED, Reason::GrantNotStarted),
        (Self::ANNOTATION, Reason::AnnotationNotAllowed),
        (Self::ENVIRONMENT, Reason::EnvironmentNotAllowed),
        (Self::UPSTREAM, Reason::UpstreamNotAllowed),
        (Self::AGENT, Reason::AgentNotAllowed),
        (Self::LAPSED, Reason::LoginRequired),
        (Self::EXPIRED, Reason::GrantExpired),
        (Self::BROKEN, Reason::BrokenRule),
    ];

    pub(super) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(super) fn has(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }

    pub(super) fn with(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(super) fn without(self, other: Self) -> Self {
        Self(self.0 & !other.0)
    }

    pub(super) fn when(failed: bool, what: Self) -> Self {
        if failed { what } else { Self::NONE }
    }

    /// Returns the failure that is hardest to fix. It decides how near a path came to allowing.
    pub(super) fn hardest(self) -> Option<Reason> {
        if self.is_empty() { None } else { self.reasons().next_back() }
    }

    /// Returns how far the path is from an allow. 0 is an allow.
    pub(super) fn rank(self) -> u32 {
        u16::BITS - self.0.leading_zeros()
    }

    /// Easiest first.
    pub(super) fn reasons(self) -> impl DoubleEndedIterator<Item = Reason> {
        Self::REASONS.into_iter().filter(move |(bit, _)| self.has(*bit)).map(|(_, reason)| reason)
    }
}

/// One set of constraints. The counting ones are not in it: they are limits of the ledger.
#[derive(Clone, Debug, Default)]
pub(super) struct Guard {
    window: Option<TimeWindow>,
    /// Normalised; `Some(empty)`: nowhere.
    networks: Option<Box<[IpNet]>>,
    mfa: bool,
    /// Sorted; `None`: any project or none.
    projects: Option<Box<[ProjectId]>>,
    servers: Option<Box<[RecordId]>>,
    calls: Option<Calls>,
}

impl Guard {
    pub(super) fn new(constraints: &Constraints) -> Self {
        Self {
            window: constraints.time_window.clone(),
            networks: constraints.ip_allowlist.as_deref().map(normalised),
            servers: constraints.allowed_servers.as_deref().map(sorted),
            calls: constraints.calls.clone().map(Calls::new),
            mfa: constraints.mfa_required,
            projects: constraints.allowed_projects.as_deref().map(sorted),
        }
    }

    pub(super) fn sharing(mut self, known: &mut RegexCache) -> Self {
        if let Some(calls) = &mut self.calls {
            calls.share_patterns(known);
        }
        self
    }

    pub(super) fn or_mfa(self, mfa: bool) -> Self {
        Self { mfa: self.mfa || mfa, ..self }
    }

    /// True when no request can fail it.
    pub(super) fn is_open(&self) -> bool {
        self.window.is_none()
            && self.networks.is_none()
            && !self.mfa
            && self.projects.is_none()
            && self.servers.is_none()
            && self.calls.is_none()
    }

    pub(super) fn requires_mfa(&self) -> bool {
        self.mfa
    }

    /// Returns all conditions that fail. A waiver of the second factor is subtracted by the caller.
    pub(super) fn failures(&self, facts: &Facts<'_>) -> Failures {
        let window = self.window.as_ref().map_or(Failures::NONE, |window| window_failures(window, facts));
        let ip = self.networks.as_deref().is_some_and(|networks| !facts.is_within(networks));
        let server = self.servers.as_deref().is_some_and(|servers| !facts.is_through(servers));
        let project = self.projects.as_deref().is_some_and(|projects| !facts.is_for(projects));
        window
            .with(Failures::when(ip, Failures::IP))
            .with(Failures::when(project, Failures::PROJECT))
            .with(Failures::when(server, Failures::SERVER))
            .with(Failures::when(self.mfa && !facts.mfa, Failures::MFA))
            .with(self.calls.as_ref().map_or(Failures::NONE, |calls| calls.failures(facts)))
    }

    /// Names a condition on calls that fails for this reason.
    pub(super) fn clause(&self, reason: Reason, facts: &Facts<'_>) -> Option<String> {
        self.calls.as_ref()?.clause(reason, facts)
    }
}

/// True when the request names one of `allowed` (sorted).
pub(super) fn names_one<T: Ord>(allowed: &[T], named: Option<&T>) -> bool {
    named.is_some_and(|named| allowed.binary_search(named).is_ok())
}

/// True when `ip` is known and in one of `networks` (normalized).
pub(super) fn within(networks: &[IpNet], ip: Option<IpAddr>) -> bool {
    ip.is_some_and(|ip| networks.iter().any(|network| network.contains(&ip)))
}

pub(super) fn sorted<T: Ord + Clone>(items: &[T]) -> Box<[T]> {
    let mut items = items.to_vec();
    items.sort();
    items.dedup();
    items.into()
}

/// Replaces networks of IPv4-mapped IPv6 addresses by the IPv4 networks that they mean. A wider IPv6 network (`::/0`)
/// stays as it is and contains no IPv4 caller.
pub(super) fn normalised(networks: &[IpNet]) -> Box<[IpNet]> {
    const MAPPED_PREFIX_BITS: u8 = 96;
    let normal = |network: &IpNet| match network {
        IpNet::V4(_) => *network,
        IpNet::V6(v6) => v6
            .addr()
            .to_ipv4_mapped()
            .zip(v6.prefix_len().checked_sub(MAPPED_PREFIX_BITS))
            .and_then(|(address, bits)| Ipv4Net::new(address, bits).ok())
            .map_or(*network, IpNet::V4),
    };
    networks.iter().map(normal).collect()
}

fn window_failures(window: &TimeWindow, facts: &Facts<'_>) -> Failures {
    let sound = window.start_minute < DAY_MINUTES
        && window.end_minute < DAY_MINUTES
        && window.days.0 & !crate::model::Weekdays::ALL.0 == 0;
    match facts.zones.local(&window.zone, facts.now) {
        Some(local) if sound && (1..=7).contains(&local.weekday) && local.minute_of_day < DAY_MINUTES => {
            let holds = if facts.call.unknown.hour { facts.call.lenient } else { window.holds(local) };
            Failures::when(!holds, Failures::WINDOW)
        }
        _ => Failures::BROKEN,
    }
}

#[cfg(test)]
mod tests;
