//! Replays each recorded call against the current and the changed policy, and reports the differences.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_cluster::View;
use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::decide::{
    Action, CallContext, Context, Hints, Request, UnspecifiedContext, provider_tool_item, split_item,
};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_proto::admin as pb;

use super::impact::Impact;
use super::inspected::inspection_differs;
use super::limited::LimitReplay;
use super::recorded::{RecordedCall, is_admission};
use crate::decided::{Outcome, PartialDecision, is_same};
use crate::node::NodePort;

/// Answers that are kept because calls repeat. Beyond this they are worked out anew.
const KEPT_MAX: usize = 10_000;

/// Compares the decisions of two policies on recorded calls.
pub struct Replay {
    node: Arc<dyn NodePort>,
    /// Today's, and the changed one.
    views: [View; 2],
    impact: Impact,
    limits: Option<LimitReplay>,
    affected: BTreeMap<((TenantId, PrincipalId), Option<String>), bool>,
    /// By item, in each of the views.
    hints: BTreeMap<String, [Option<Hints>; 2]>,
    summary: pb::RehearsalSummary,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Finding {
    Unchanged,
    Altered,
    Undecidable,
}

/// `is_affected`: whether the change touches anything that the call is decided by.
fn compare(
    recorded: Outcome,
    today: &PartialDecision,
    changed: &PartialDecision,
    is_affected: impl FnOnce() -> bool,
) -> Finding {
    if today.is_certain() && changed.is_certain() {
        return if today.is_like(changed) { Finding::Unchanged } else { Finding::Altered };
    }
    let (before, after) = (today.range(), changed.range());
    if before.end() < after.start() || after.end() < before.start() {
        return Finding::Altered;
    }
    if today.is_like(changed) && !is_affected() {
        return Finding::Unchanged;
    }
    // Only today's answer is open, and the record says how the call went.
    if changed.is_certain() && before.contains(&recorded) {
        if *after.end() != recorded {
            return Finding::Altered;
        }
        let keeps_masks = *before.start() != Outcome::Allow && is_same(&today.best, &changed.best);
        if recorded != Outcome::Allow || keeps_masks {
            return Finding::Unchanged;
        }
    }
    Finding::Undecidable
}

fn kept<K: Ord, V: Copy>(all: &mut BTreeMap<K, V>, key: K, make: impl FnOnce(&K) -> V) -> V {
    if all.len() >= KEPT_MAX {
        all.clear();
    }
    *all.entry(key).or_insert_with_key(make)
}

impl Replay {
    pub fn new(node: Arc<dyn NodePort>, today: View, changed: View, tenant: &TenantId) -> Self {
        let impact = Impact::new(&today.state, &changed.state, tenant);
        let summary = pb::RehearsalSummary { changed_records: impact.changed_records, ..Default::default() };
        let views = [today, changed];
        let limits = LimitReplay::new(&*node, &views);
        Self { node, views, impact, limits, affected: BTreeMap::new(), hints: BTreeMap::new(), summary }
    }

    /// Returns the event's decisions that the change alters, or may alter.
    pub fn differences(&mut self, index: u64, event: &AuditEvent) -> Vec<pb::RehearsedDecision> {
        let [today, _] = &self.views;
        let Some(call) = RecordedCall::of(event, &today.state, self.node.personal()) else {
            return Vec::new();
        };
        let mut decisions = Vec::new();
        self.summary.decisions += 1 + call.folded;
        let folded = (call.folded > 0 && self.is_affected(&call, None)).then(|| pb::RehearsedDecision {
            count: call.folded,
            lacking: vec!["item".to_owned()],
            ..Default::default()
        });
        for found in self.decide(event, &call).into_iter().chain(folded) {
            let pb::RehearsalSummary { altered, undecidable, lacking, .. } = &mut self.summary;
            *(if found.lacking.is_empty() { altered } else { undecidable }) += found.count;
            for what in &found.lacking {
                *lacking.entry(what.clone()).or_default() += found.count;
            }
            decisions.push(pb::RehearsedDecision {
                audit_index: index,
                at_ms: event.observed_at.0,
                principal_tenant: call.caller_tenant.to_string(),
                principal: call.principal.to_string(),
                recorded: call.outcome.to_wire(),
                ..found
            });
        }
        decisions
    }

    /// Notes that the events before `reached_ms` were not read.
    pub fn stop_at(&mut self, reached_ms: u64) {
        self.summary.stopped_at_ms = Some(reached_ms);
    }

    pub fn summary(self, unreadable_events: u64) -> pb::RehearsalSummary {
        let pb::RehearsalSummary { decisions, altered, undecidable, .. } = self.summary;
        let unchanged = decisions.saturating_sub(altered + undecidable);
        pb::RehearsalSummary { unchanged, unreadable_events, ..self.summary }
    }

    fn is_affected(&mut self, call: &RecordedCall<'_>, item: Option<&str>) -> bool {
        let key = ((call.caller_tenant.clone(), call.principal.clone()), item.map(str::to_owned));
        kept(&mut self.affected, key, |(caller, item)| self.impact.affects(caller, item.as_deref()))
    }

    fn affects_items_of(&mut self, call: &RecordedCall<'_>) -> bool {
        let (provider, _) = split_item(call.item).unwrap_or_default();
        let mut tools = call.provider_tools.iter().map(|tool| provider_tool_item(provider, tool));
        self.is_affected(call, Some(call.item)) || tools.any(|item| self.is_affected(call, Some(&item)))
    }

    /// Returns the decision with what differs; `None` if it stays as it is.
    fn decide(&mut self, event: &AuditEvent, call: &RecordedCall<'_>) -> Option<pb::RehearsedDecision> {
        let hints = match call.is_tool {
            true => kept(&mut self.hints, call.item.to_owned(), |item| {
                self.views.each_ref().map(|view| view.state.pinned_hints(&event.tenant, item))
            }),
            false => [Some(Hints::READING); 2],
        };
        let node = self.node.clone();
        // A call has a second factor by its key alone.
        let unknown = UnspecifiedContext {
            ip: call.ip.is_none(),
            mfa: call.key.is_none(),
            server: true,
            agent: !call.is_agent_known,
            ..UnspecifiedContext::default()
        };
        let [as_today, as_changed] = hints.map(|hints| Request {
            tenant: &event.tenant,
            caller_tenant: &call.caller_tenant,
            principal: &call.principal,
            key: call.key.as_ref(),
            action: Action::Execute(call.item),
            context: Context {
                now: event.observed_at,
                ip: call.ip,
                mfa: false,
                project: call.project.as_ref(),
                server: None,
                zones: node.zones(),
                call: CallContext {
                    hints,
                    unknown,
                    agent: call.agent.as_ref(),
                    provider_tools: &call.provider_tools,
                    ..CallContext::default()
                },
            },
        });
        let [old, new] = self.views.each_ref().map(|view| view.policy.clone());
        let (today, changed) = (PartialDecision::of(&old, &as_today), PartialDecision::of(&new, &as_changed));
        let may_run = *changed.range().end() != Outcome::Deny;
        let limits = self
            .limits
            .as_mut()
            .filter(|_| may_run && is_admission(event) && *today.range().end() != Outcome::Deny);
        if let Some(refusal) = limits.and_then(|limits| limits.refusal(node.zones(), &as_today, &as_changed))
        {
            let (item, today, changed) = (call.item.to_owned(), Some(today.to_wire()), Some(refusal));
            return Some(pb::RehearsedDecision { item, count: 1, today, changed, ..Default::default() });
        }
        let content = (may_run && inspection_differs(&self.views, &as_changed)).then_some("content");
        let lacking = match compare(call.outcome, &today, &changed, || self.affects_items_of(call)) {
            Finding::Unchanged => BTreeSet::from([content?]),
            Finding::Altered => BTreeSet::new(),
            Finding::Undecidable => {
                let of_policy =
                    today.lacking(&old, &as_today).into_iter().chain(changed.lacking(&new, &as_changed));
                of_policy.chain(content).collect()
            }
        };
        Some(pb::RehearsedDecision {
            item: call.item.to_owned(),
            count: 1,
            today: Some(today.to_wire()),
            changed: Some(changed.to_wire()),
            lacking: lacking.into_iter().map(str::to_owned).collect(),
            ..Default::default()
        })
    }
}
