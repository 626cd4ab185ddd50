//! Replays each recorded call against the current and the changed policy, and reports the differences.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::decide::{
    Action, CallContext, Context, Hints, Request, UnspecifiedContext, provider_tool_item, split_item,
};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_proto::admin as pb;
use pb::rehearse_policy_response::Part;

use super::decided::{Outcome, PartialDecision, is_same};
use super::impact::Impact;
use super::inspected::inspection_differs;
use super::limited::LimitReplay;
use super::recorded::{RecordedCall, is_admission};
use super::scan::{AuditScan, EventConsumer};
use super::shared::{changed_view, off_thread};
use crate::authority::OTHERS_RIGHTS;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::ResponseStream;
use crate::ports::View;

/// Answers that are kept because calls repeat. Beyond this they are worked out anew.
const KEPT_MAX: usize = 10_000;

pub(crate) async fn rehearse(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::RehearsePolicyRequest,
) -> Result<ResponseStream<pb::RehearsePolicyResponse>, AdminError> {
    let mut scan = AuditScan::open(core.clone(), call, message.period, OTHERS_RIGHTS.clone()).await?;
    scan.duration_max = Some(Duration::from_millis(message.duration_ms_max)).filter(|max| !max.is_zero());
    let change = message.change.ok_or_else(|| AdminError::invalid("change", "is missing"))?;
    let read = scan.core.long_reads.begin()?;
    // Before a follower is named, so that a faulty change is refused once and not by each of them.
    let changed = changed_view(&core, &scan.call, &scan.view, Some(change)).await?;
    if let Some(answer) = scan.left_to_followers::<Replay>() {
        return Ok(answer);
    }
    let (today, tenant) = (scan.view.clone(), scan.tenant.clone());
    let rehearsal = off_thread(move || {
        let impact = Impact::new(&today.state, &changed.state, &tenant);
        let summary = pb::RehearsalSummary { changed_records: impact.changed_records, ..Default::default() };
        let views = [today, changed];
        Replay {
            limits: LimitReplay::new(&core, &views),
            core,
            views,
            impact,
            borne: BTreeMap::new(),
            hints: BTreeMap::new(),
            summary,
        }
    });
    scan.start(read, "policy rehearse", rehearsal.await?)
}

struct Replay {
    core: Arc<Core>,
    /// Today's, and the changed one.
    views: [View; 2],
    impact: Impact,
    limits: Option<LimitReplay>,
    borne: BTreeMap<((TenantId, PrincipalId), Option<String>), bool>,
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

/// `bears`: whether the change touches anything that the call is decided by.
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
    fn is_affected(&mut self, call: &RecordedCall<'_>, item: Option<&str>) -> bool {
        let key = ((call.caller_tenant.clone(), call.principal.clone()), item.map(str::to_owned));
        kept(&mut self.borne, key, |(caller, item)| self.impact.affects(caller, item.as_deref()))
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
        let zones = self.core.ports.zones.clone();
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
                zones: &*zones,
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
        if let Some(refusal) = limits.and_then(|limits| limits.refusal(&as_today, &as_changed)) {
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

impl EventConsumer for Replay {
    type Message = pb::RehearsePolicyResponse;

    fn reader(reader: pb::TrailReader) -> Self::Message {
        pb::RehearsePolicyResponse { part: Some(Part::Reader(reader)) }
    }

    fn progress(progress: pb::TrailProgress) -> Self::Message {
        pb::RehearsePolicyResponse { part: Some(Part::Progress(progress)) }
    }

    fn event(&mut self, index: u64, event: &AuditEvent, out: &mut Vec<Self::Message>) {
        let [today, _] = &self.views;
        let Some(call) = RecordedCall::of(event, &today.state, &*self.core.ports.personal) else { return };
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
            let decision = pb::RehearsedDecision {
                audit_index: index,
                at_ms: event.observed_at.0,
                principal_tenant: call.caller_tenant.to_string(),
                principal: call.principal.to_string(),
                recorded: call.outcome.to_wire(),
                ..found
            };
            out.push(pb::RehearsePolicyResponse { part: Some(Part::Decision(decision)) });
        }
    }

    fn stopped(&mut self, reached_ms: u64) {
        self.summary.stopped_at_ms = Some(reached_ms);
    }

    fn end(self, unreadable_events: u64) -> Self::Message {
        let pb::RehearsalSummary { decisions, altered, undecidable, .. } = self.summary;
        let unchanged = decisions.saturating_sub(altered + undecidable);
        let summary = pb::RehearsalSummary { unchanged, unreadable_events, ..self.summary };
        pb::RehearsePolicyResponse { part: Some(Part::Summary(summary)) }
    }
}
