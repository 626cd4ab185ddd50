//! Finds keys that are refused many distinct tools, as when their holder explores what they can do.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::free_text::OMITTED;
use only1mcp_domain::model::Alert;
use only1mcp_domain::{erasable, limits};

use super::signal::{Signal, duration, with_key};
use crate::form::cut;

/// The reasons that concern the tool. Outages, budgets and closed hours refuse every tool, and say nothing about the caller.
pub(super) const REASONS: [Reason; 12] = [
    Reason::NoPermission,
    Reason::ExplicitDeny,
    Reason::ToolRestricted,
    Reason::KeyScope,
    Reason::UpstreamUnknown,
    Reason::ModelUnknown,
    Reason::UpstreamNotAllowed,
    Reason::AgentNotAllowed,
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

/// How often each tool was refused, and how the evidence names it.
type RefusedTools = BTreeMap<Arc<str>, (usize, String)>;

#[derive(Default)]
pub(super) struct RecentRefusals {
    /// Time, caller and tool, oldest first.
    recent: VecDeque<(u64, Arc<str>, Arc<str>)>,
    /// The tools in `recent`, by caller.
    tools: BTreeMap<Arc<str>, RefusedTools>,
}

impl RecentRefusals {
    /// Returns a signal for the tool that reaches the threshold, and for each further one. `name` is decrypted.
    pub(super) fn observe(&mut self, alert: &Alert, event: &AuditEvent, name: &str) -> Option<Signal> {
        let (actor, at_ms) = (&event.actor, event.log_time.0);
        self.make_room(at_ms, alert.window_ms);
        let who: Arc<str> = format!("{} {} {}", event.tenant, actor.id, actor.via).into();
        let tool: Arc<str> = cut(name, limits::NAME_BYTES_MAX).into();
        self.recent.push_back((at_ms, who.clone(), tool.clone()));
        let tools = self.tools.entry(who).or_default();
        let shown = match erasable::is_in(&event.resource.id) {
            false => cut(name, NAMED_BYTES_MAX),
            true if name.len() <= NAMED_BYTES_MAX => event.resource.id.as_str(),
            // Ciphertext cannot be cut.
            true => OMITTED,
        };
        let (times, _) = tools.entry(tool).or_insert_with(|| (0, shown.to_owned()));
        *times += 1;
        if *times > 1 || tools.len() < alert.threshold as usize {
            return None;
        }
        let named: Vec<&str> = tools.values().take(NAMED_MAX).map(|(_, shown)| shown.as_str()).collect();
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
            let left = tools.remove(&tool).filter(|(times, _)| *times > 1);
            tools.extend(left.map(|(times, shown)| (tool, (times - 1, shown))));
            if tools.is_empty() {
                self.tools.remove(&who);
            }
        }
    }
}
