//! Finds keys that are refused many distinct tools, as when their holder explores what they can do.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::limits;
use only1mcp_domain::model::Alert;

use super::signal::{Signal, duration, with_key};
use crate::form::cut;

/// The reasons that concern the tool. Outages, budgets and closed hours refuse every tool, and say nothing about the caller.
pub(super) const REASONS: [Reason; 10] = [
    Reason::NoPermission,
    Reason::ExplicitDeny,
    Reason::ToolRestricted,
    Reason::KeyScope,
    Reason::UpstreamUnknown,
    Reason::UpstreamNotAllowed,
    Reason::ServerNotAllowed,
    Reason::AnnotationNotAllowed,
    Reason::EnvironmentNotAllowed,
    Reason::DecoyTool,
];
/// The refusals in the window, of all keys. The oldest make room.
const RECENT_MAX: usize = 100_000;
/// The tools that the evidence names, and how much of each name.
const NAMED_MAX: usize = 5;
const NAMED_BYTES_MAX: usize = 48;

#[derive(Default)]
pub(super) struct RecentRefusals {
    /// Time, caller and tool, oldest first.
    recent: VecDeque<(u64, Arc<str>, Arc<str>)>,
    /// How often each caller was refused each tool in `recent`.
    tools: BTreeMap<Arc<str>, BTreeMap<Arc<str>, usize>>,
}

impl RecentRefusals {
    /// Returns a signal for the tool that reaches the threshold, and for each further one.
    pub(super) fn observe(&mut self, alert: &Alert, event: &AuditEvent) -> Option<Signal> {
        let (actor, at_ms) = (&event.actor, event.log_time.0);
        self.make_room(at_ms, alert.window_ms);
        let who: Arc<str> = format!("{} {} {}", event.tenant, actor.id, actor.via).into();
        let tool: Arc<str> = cut(&event.resource.id, limits::NAME_BYTES_MAX).into();
        self.recent.push_back((at_ms, who.clone(), tool.clone()));
        let tools = self.tools.entry(who).or_default();
        let times = tools.entry(tool).or_default();
        *times += 1;
        if *times > 1 || tools.len() < alert.threshold as usize {
            return None;
        }
        let named: Vec<&str> = tools.keys().take(NAMED_MAX).map(|tool| cut(tool, NAMED_BYTES_MAX)).collect();
        let more = match tools.len() - named.len() {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        let evidence = format!(
            "{} was refused {} distinct tools within {}{}: {}{more}.",
            actor.id,
            tools.len(),
            duration(alert.window_ms),
            with_key(actor),
            named.join(", ")
        );
        Some(Signal::of(event, &evidence))
    }

    fn make_room(&mut self, now_ms: u64, window_ms: u64) {
        while self.recent.len() >= RECENT_MAX
            || self.recent.front().is_some_and(|(then_ms, ..)| then_ms + window_ms <= now_ms)
        {
            let Some((_, who, tool)) = self.recent.pop_front() else { break };
            let Some(tools) = self.tools.get_mut(&who) else { continue };
            let left = tools.remove(&tool).unwrap_or(0).saturating_sub(1);
            tools.extend((left > 0).then_some((tool, left)));
            if tools.is_empty() {
                self.tools.remove(&who);
            }
        }
    }
}
