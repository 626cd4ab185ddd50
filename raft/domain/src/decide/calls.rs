//! Checks conditions on calls: as those of a role path, which must hold, and as the `when` of a rule, which makes it apply.
//! Both fail closed: a field that cannot be read opens no path, and refuses by the rule. INVARIANT: P5

use std::sync::Arc;

use crate::activity::Admission;
use crate::decide::clauses::when_text;
use crate::decide::field_check::{FieldCheck, RegexCache};
use crate::decide::guard::{Environments, Facts, Failures, ItemTarget};
use crate::decide::{Hints, Reason, split_item, upstream_in};
use crate::ids::{RecordId, UpstreamId};
use crate::model::{CallConditions, FlowLabels, Quantifier};
use crate::state::State;

/// Whether a rule applies to a call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Applies {
    No,
    Yes,
    /// It cannot be determined, so the rule refuses.
    Unreadable(Reason),
}

/// Conditions on calls, prepared once.
#[derive(Clone, Debug)]
pub(super) struct Calls {
    /// Used only to describe or identify a condition, and for those on agents.
    written: Arc<CallConditions>,
    upstreams: Box<[UpstreamId]>,
    servers: Box<[RecordId]>,
    environments: Environments,
    /// Read-only, destructive, open world.
    hints: [Option<bool>; 3],
    labels: FlowLabels,
    exposed_to: FlowLabels,
    concerns_agents: bool,
    /// In the order in which they are written.
    arguments: Box<[FieldCheck]>,
}

impl Calls {
    pub(super) fn new(written: Arc<CallConditions>) -> Self {
        Self {
            upstreams: written.upstreams.as_slice().into(),
            servers: written.servers.as_slice().into(),
            environments: Environments::named(&written.environments),
            hints: [written.read_only, written.destructive, written.open_world],
            labels: written.labels,
            exposed_to: written.exposed_to,
            concerns_agents: written.concerns_agents(),
            arguments: written.arguments.iter().map(FieldCheck::new).collect(),
            written,
        }
    }

    pub(super) fn share_patterns(&mut self, known: &mut RegexCache) {
        self.arguments.iter_mut().for_each(|check| check.share(known));
    }

    /// Returns those that keep a role path from allowing the request. Administration has none.
    pub(super) fn failures(&self, facts: &Facts<'_>) -> Failures {
        let Some(target) = &facts.target else { return Failures::NONE };
        let hopes = facts.call.lenient;
        let is_placed = target.environments.are_among(self.environments);
        let failed = Failures::when(!target.is_at(&self.upstreams), Failures::UPSTREAM)
            .with(Failures::when(!self.has_server(facts).unwrap_or(hopes), Failures::SERVER))
            .with(Failures::when(!self.has_agent(facts).unwrap_or(hopes), Failures::AGENT))
            .with(Failures::when(!is_placed, Failures::ENVIRONMENT))
            .with(Failures::when(!self.has_hints(facts.call.hints).unwrap_or(hopes), Failures::ANNOTATION));
        let arguments = self.concerning(target).map(|one| self.test(one, facts, target, Quantifier::Every));
        arguments.fold(failed, Failures::with)
    }

    pub(super) fn applies(&self, facts: &Facts<'_>) -> Applies {
        let Some(target) = &facts.target else { return Applies::No };
        let fears = !facts.call.lenient;
        let concerns = target.is_at(&self.upstreams)
            && self.has_server(facts).unwrap_or(fears)
            && self.has_agent(facts).unwrap_or(fears)
            && target.environments.meet(self.environments)
            && self.has_hints(facts.call.hints).unwrap_or(fears)
            && target.flow.labels.meet(self.labels)
            && self.is_exposed(facts, target).unwrap_or(fears);
        if !concerns {
            return Applies::No;
        }
        let mut arguments = self.concerning(target).peekable();
        if arguments.peek().is_some() && facts.call.arguments.is_none() {
            // They may lack the field, which refuses even those whom the rule would let pass.
            let is_feared = fears && !target.is_listed;
            return if is_feared { Applies::Unreadable(Reason::ArgumentMissing) } else { Applies::No };
        }
        let failed = arguments
            .map(|one| self.test(one, facts, target, Quantifier::Any))
            .fold(Failures::NONE, Failures::with);
        match failed.hardest() {
            None => Applies::Yes,
            Some(Reason::ArgumentNotAllowed) => Applies::No,
            Some(reason) => Applies::Unreadable(reason),
        }
    }

    /// Names the conditions that make a rule apply.
    pub(super) fn applying_clause(&self, facts: &Facts<'_>) -> Option<String> {
        Some(format!("the rule applies when {}", when_text(&self.written, facts.target.as_ref()?.item)))
    }

    /// Describes a condition that fails for this reason.
    pub(super) fn clause(&self, reason: Reason, facts: &Facts<'_>) -> Option<String> {
        let target = facts.target.as_ref()?;
        if let Reason::ArgumentNotAllowed | Reason::ArgumentMissing = reason {
            let fails = |one| self.test(one, facts, target, Quantifier::Every).hardest() == Some(reason);
            let (at, _) = self.concerning(target).find(|one| fails(*one))?;
            let one = self.written.arguments.get(at)?;
            return Some(match reason {
                Reason::ArgumentMissing if one.within.is_some() || !one.hosts.is_empty() => {
                    let what = if one.within.is_some() { "path" } else { "URL" };
                    format!(
                        "{} is missing or not an unambiguous {what}, so it is not known whether {one}",
                        one.pointer
                    )
                }
                Reason::ArgumentMissing => {
                    format!("{} is missing, of another type, there twice or too long", one.pointer)
                }
                _ => format!("needed: {one}"),
            });
        }
        self.failures(facts).reasons().find(|failed| *failed == reason)?;
        let (what, names): (_, Vec<String>) = match reason {
            Reason::UpstreamNotAllowed => {
                ("upstream", self.upstreams.iter().map(ToString::to_string).collect())
            }
            Reason::ServerNotAllowed => {
                ("virtual server", self.servers.iter().map(ToString::to_string).collect())
            }
            Reason::EnvironmentNotAllowed => {
                ("environment", self.written.environments.iter().map(|one| one.name().to_owned()).collect())
            }
            Reason::AgentNotAllowed => {
                let (agents, except_agents) =
                    (self.written.agents.clone(), self.written.except_agents.clone());
                let needed = CallConditions { agents, except_agents, ..CallConditions::default() };
                return Some(format!("needed: {}", when_text(&needed, target.item)));
            }
            Reason::AnnotationNotAllowed => {
                let hints = ["readOnlyHint", "destructiveHint", "openWorldHint"].into_iter().zip(self.hints);
                let set = hints.filter_map(|(name, value)| Some(format!("{name} is {}", value?)));
                return Some(format!("needed: {}", set.collect::<Vec<_>>().join(" and ")));
            }
            _ => return None,
        };
        Some(format!("needed: the {what} is {}", names.join(" or ")))
    }

    fn concerning<'c>(&'c self, target: &'c ItemTarget<'_>) -> impl Iterator<Item = (usize, &'c FieldCheck)> {
        self.arguments.iter().enumerate().filter(|(_, one)| one.concerns(target))
    }

    fn test(
        &self,
        (at, check): (usize, &FieldCheck),
        facts: &Facts<'_>,
        target: &ItemTarget<'_>,
        default: Quantifier,
    ) -> Failures {
        let test = || check.failures(facts, target, default);
        let Some(memo) = facts.call.arguments.and_then(|arguments| arguments.memo) else { return test() };
        self.written.arguments.get(at).map_or(Failures::BROKEN, |one| memo.failures(one, default, test))
    }

    /// `None` if that is not known.
    fn has_server(&self, facts: &Facts<'_>) -> Option<bool> {
        if self.servers.is_empty() {
            return Some(true);
        }
        (!facts.call.unknown.server).then(|| facts.server.is_some_and(|server| self.servers.contains(server)))
    }

    /// `None` if that is not known.
    fn has_agent(&self, facts: &Facts<'_>) -> Option<bool> {
        if !self.concerns_agents {
            return Some(true);
        }
        let is_known = facts.login_agent.is_some() || !facts.call.unknown.agent;
        is_known.then(|| self.written.hold_for_agent(facts.login_agent.as_ref().or(facts.call.agent)))
    }

    /// `None` if that is not known. An exposure hides no item from a list.
    fn is_exposed(&self, facts: &Facts<'_>, target: &ItemTarget<'_>) -> Option<bool> {
        if self.exposed_to.is_empty() {
            return Some(true);
        }
        if target.is_listed {
            return Some(false);
        }
        Some(facts.call.exposure?.includes(self.exposed_to))
    }

    fn asks_for_hints(&self) -> bool {
        self.hints.iter().any(Option::is_some)
    }

    /// `None` if that is not known.
    fn has_hints(&self, hints: Option<Hints>) -> Option<bool> {
        if !self.asks_for_hints() {
            return Some(true);
        }
        let Hints { read_only, destructive, open_world } = hints?;
        let mut pairs = self.hints.into_iter().zip([read_only, destructive, open_world]);
        Some(pairs.all(|(wanted, found)| wanted.is_none_or(|wanted| wanted == found)))
    }
}

impl ItemTarget<'_> {
    /// An empty list names all.
    fn is_at(&self, upstreams: &[UpstreamId]) -> bool {
        let is_named = |(id, _): (&str, &str)| upstreams.iter().any(|named| named.as_str() == id);
        upstreams.is_empty() || split_item(self.item).is_some_and(is_named)
    }
}

/// Where a call goes, which `apply` can check by the state alone.
pub struct CallDestination<'a>(ItemTarget<'a>);

impl<'a> CallDestination<'a> {
    pub fn of(state: &State, admission: &'a Admission) -> Self {
        let Admission { tenant, caller, upstream, item, .. } = admission;
        let of_upstream = upstream_in(state, tenant, upstream).map(|found| found.environment);
        let of_project = caller.project.as_ref().map(|id| {
            let record =
                RecordId::new(id).ok().and_then(|id| state.plain.projects.get(&(caller.tenant.clone(), id)));
            record.map(|record| record.value.environment).unwrap_or_default()
        });
        let environments = Environments::of(of_project.into_iter().chain([of_upstream.unwrap_or_default()]));
        Self(ItemTarget { item, is_listed: false, environments, flow: admission.rules.flow })
    }

    /// Whether the conditions of a role path can hold there.
    pub fn is_allowed_by(&self, calls: &CallConditions) -> bool {
        self.0.is_at(&calls.upstreams)
            && self.0.environments.are_among(Environments::named(&calls.environments))
    }

    /// Whether a rule applies there to the agents that it names, whatever else is true of the call.
    pub fn is_enough_for(&self, when: &CallConditions) -> bool {
        let asks_more = !when.servers.is_empty()
            || when.asks_for_hints()
            || !when.exposed_to.is_empty()
            || when
                .arguments
                .iter()
                .any(|one| one.tools.as_ref().is_none_or(|tools| tools.matches(self.0.item)));
        !asks_more
            && self.0.flow.labels.meet(when.labels)
            && self.0.is_at(&when.upstreams)
            && self.0.environments.meet(Environments::named(&when.environments))
    }
}
