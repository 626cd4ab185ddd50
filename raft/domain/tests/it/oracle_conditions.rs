//! The oracle's conditions: on circumstances, and on calls.

use std::net::{IpAddr, Ipv4Addr};

use ipnet::{IpNet, Ipv4Net};
use only1mcp_domain::decide::{Action, Context, Reason};
use only1mcp_domain::ids::ProjectId;
use only1mcp_domain::model::{CallConditions, Constraints, Environment, TimeWindow, Weekdays};

use crate::oracle::{Case, most_severe};
use crate::oracle_arguments;
use crate::oracle_roles::matches;

impl Case<'_> {
    /// Whether something counts that helps the caller if it is true.
    fn hoped(&self, is_unknown: bool, could_be: bool, is: bool) -> bool {
        if is_unknown { self.request.context.call.lenient && could_be } else { is }
    }

    pub fn is_in(&self, networks: &[IpNet]) -> bool {
        let Context { ip, call, .. } = self.request.context;
        self.hoped(call.unknown.ip, !networks.is_empty(), is_in_networks(networks, ip))
    }

    pub fn is_for(&self, projects: &[ProjectId]) -> bool {
        let Context { project, call, .. } = self.request.context;
        self.hoped(call.unknown.project, !projects.is_empty(), projects.iter().any(|p| Some(p) == project))
    }

    pub fn has_second_factor(&self) -> bool {
        let Context { mfa, call, .. } = self.request.context;
        self.login().is_some_and(|login| login.second_factor) || self.hoped(call.unknown.mfa, true, mfa)
    }

    pub fn failures(&self, constraints: &Constraints) -> Vec<Reason> {
        let context = &self.request.context;
        let unknown = context.call.unknown;
        let mut failed = Vec::new();
        let mut need = |holds: bool, reason: Reason| failed.extend((!holds).then_some(reason));
        match constraints.time_window.as_ref().map(|window| in_window(window, context)) {
            None => {}
            Some(None) => need(false, Reason::BrokenRule),
            Some(Some(is)) => need(self.hoped(unknown.hour, true, is), Reason::OutsideTimeWindow),
        }
        need(constraints.ip_allowlist.as_ref().is_none_or(|all| self.is_in(all)), Reason::IpNotAllowed);
        if let Some(all) = &constraints.allowed_servers {
            let is = all.iter().any(|server| Some(server) == context.server);
            need(self.hoped(unknown.server, !all.is_empty(), is), Reason::ServerNotAllowed);
        }
        need(!constraints.mfa_required || self.has_second_factor(), Reason::MfaRequired);
        need(
            constraints.allowed_projects.as_ref().is_none_or(|all| self.is_for(all)),
            Reason::ProjectNotAllowed,
        );
        if let Some((calls, item)) = constraints.calls.as_ref().zip(self.item()) {
            let lenient = context.call.lenient;
            let is_named =
                |one: &Environment| calls.environments.is_empty() || calls.environments.contains(one);
            need(has_upstream(calls, item), Reason::UpstreamNotAllowed);
            need(self.has_server(calls).unwrap_or(lenient), Reason::ServerNotAllowed);
            need(self.environments(item).iter().all(is_named), Reason::EnvironmentNotAllowed);
            need(self.has_hints(calls).unwrap_or(lenient), Reason::AnnotationNotAllowed);
            match self.argument_failures(calls, item) {
                Some(more) => failed.extend(more),
                None => need(self.could_choose_arguments(), Reason::ArgumentMissing),
            }
        }
        failed
    }

    /// Whether a rule with this `when` applies. Errors: it cannot be determined, so the rule refuses.
    pub fn applies(&self, when: Option<&CallConditions>, item: &str) -> Result<bool, Reason> {
        let Some(when) = when else { return Ok(true) };
        let strict = !self.request.context.call.lenient;
        let is_named = |one: &Environment| when.environments.is_empty() || when.environments.contains(one);
        let others = [
            has_upstream(when, item),
            self.has_server(when).unwrap_or(strict),
            self.environments(item).iter().any(is_named),
            self.has_hints(when).unwrap_or(strict),
        ];
        if others.contains(&false) {
            return Ok(false);
        }
        match self.argument_failures(when, item).as_deref().map(most_severe) {
            None if self.could_choose_arguments() => Ok(false),
            None => Err(Reason::ArgumentMissing),
            Some(None) => Ok(true),
            Some(Some(Reason::ArgumentNotAllowed)) => Ok(false),
            Some(Some(reason)) => Err(reason),
        }
    }

    /// Whether arguments that are not known count for the caller.
    fn could_choose_arguments(&self) -> bool {
        self.request.context.call.lenient || matches!(self.request.action, Action::View(_))
    }

    /// `None` if that depends on arguments that are not known.
    fn argument_failures(&self, calls: &CallConditions, item: &str) -> Option<Vec<Reason>> {
        let mut failed = Vec::new();
        for one in &calls.arguments {
            if one.tools.as_ref().is_none_or(|tools| matches(tools, item)) {
                failed.extend(oracle_arguments::check(one, self.arguments?).err());
            }
        }
        Some(failed)
    }

    /// `None` if that is not known.
    fn has_server(&self, calls: &CallConditions) -> Option<bool> {
        let Context { server, call, .. } = self.request.context;
        match &*calls.servers {
            [] => Some(true),
            _ if call.unknown.server => None,
            named => Some(named.iter().any(|named| Some(named) == server)),
        }
    }

    /// `None` if that is not known.
    fn has_hints(&self, calls: &CallConditions) -> Option<bool> {
        let hints = self.request.context.call.hints;
        let mut holds = true;
        for (wanted, found) in [
            (calls.read_only, hints.map(|hints| hints.read_only)),
            (calls.destructive, hints.map(|hints| hints.destructive)),
            (calls.open_world, hints.map(|hints| hints.open_world)),
        ] {
            if let Some(wanted) = wanted {
                holds &= found? == wanted;
            }
        }
        Some(holds)
    }

    /// That of the upstream, and that of the project. One that is not known may be any of the principal's.
    fn environments(&self, item: &str) -> Vec<Environment> {
        let Context { project, call, .. } = self.request.context;
        let projects: Vec<&ProjectId> = match (call.unknown.project, call.lenient) {
            (false, _) => project.into_iter().collect(),
            (true, false) => self.principal().unwrap().projects.iter().collect(),
            (true, true) => Vec::new(),
        };
        let of_project = |id: &ProjectId| {
            let mut all = self.state.plain.projects.values().map(|record| &record.value);
            let found =
                all.find(|one| one.tenant == *self.request.caller_tenant && one.id.as_str() == id.as_str());
            found.map(|project| project.environment)
        };
        let of_upstream = self.upstream(item).map(|upstream| upstream.environment);
        let said = projects.into_iter().map(of_project).chain([of_upstream]);
        said.map(|said| said.unwrap_or(Environment::Production)).collect()
    }
}

fn has_upstream(calls: &CallConditions, item: &str) -> bool {
    calls.upstreams.is_empty() || calls.upstreams.iter().any(|id| item.starts_with(&format!("{id}__")))
}

/// Compares minutes since Monday's midnight. A window that runs past Sunday is compared with the minute a week later,
/// too.
fn in_window(window: &TimeWindow, context: &Context<'_>) -> Option<bool> {
    let local = context.zones.local(&window.zone, context.now)?;
    let is_valid = (1..=7).contains(&local.weekday) && local.minute_of_day < 1_440;
    if !is_valid
        || window.start_minute >= 1_440
        || window.end_minute >= 1_440
        || window.days.0 > Weekdays::ALL.0
    {
        return None;
    }
    let (start, end) = (u32::from(window.start_minute), u32::from(window.end_minute));
    let now = u32::from(local.weekday - 1) * 1_440 + u32::from(local.minute_of_day);
    Some((0..7u32).filter(|day| window.days.0 >> day & 1 == 1).any(|day| {
        let midnight = day * 1_440;
        let (opens, length) = match start.cmp(&end) {
            std::cmp::Ordering::Equal => (midnight, 1_440),
            std::cmp::Ordering::Less => (midnight + start, end - start),
            std::cmp::Ordering::Greater => (midnight + start, 1_440 - start + end),
        };
        [now, now + 7 * 1_440].iter().any(|minute| (opens..opens + length).contains(minute))
    }))
}

fn is_in_networks(networks: &[IpNet], ip: Option<IpAddr>) -> bool {
    let plain = |ip: IpAddr| match ip {
        IpAddr::V6(v6) if v6.segments()[..6] == [0, 0, 0, 0, 0, 0xFFFF] => {
            let [.., a, b, c, d] = v6.octets();
            IpAddr::V4(Ipv4Addr::new(a, b, c, d))
        }
        other => other,
    };
    let Some(ip) = ip.map(plain) else { return false };
    networks.iter().any(|network| match (network, plain(network.addr())) {
        (IpNet::V6(v6), IpAddr::V4(v4)) if v6.prefix_len() >= 96 => {
            Ipv4Net::new(v4, v6.prefix_len() - 96)
                .unwrap()
                .contains(&as_v4(ip).unwrap_or(Ipv4Addr::UNSPECIFIED))
                && as_v4(ip).is_some()
        }
        (network, _) => network.contains(&ip),
    })
}

fn as_v4(ip: IpAddr) -> Option<Ipv4Addr> {
    match ip {
        IpAddr::V4(v4) => Some(v4),
        IpAddr::V6(_) => None,
    }
}
