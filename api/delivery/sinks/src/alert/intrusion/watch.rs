//! One intrusion watch: which events it reads, how much history it needs, and which of its rules judges an event.

use only1mcp_cluster::PersonalPort;
use only1mcp_domain::State;
use only1mcp_domain::activity::{KEY_REFUSED_ACTION, KEY_RESUMED_ACTION};
use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::ApiKeyId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Alert, AlertEvaluation, AlertSource, Baseline};
use only1mcp_domain::time::DAY_MS;
use only1mcp_index::Probe;

use super::baselines::Baselines;
use super::networks::{self, Networks};
use super::refusals::{self, RecentRefusals};
use super::signal::{Signal, key_of};
use super::single_event;
use super::volume::{self, COMPLETION_ACTION, OpenCalls};
use crate::batch::Item;
use crate::selection::Selection;

/// The events before the cursor in which a new owner looks for calls that have not completed.
const OPEN_CALL_EVENTS: u64 = 65_536;

/// What a new owner reads again before the cursor, to rebuild the memory that is not replicated.
pub(in crate::alert) enum Recall {
    Nothing,
    /// Units: milliseconds.
    Period(u64),
    Events(u64),
}

enum Rule {
    Decoy,
    RevokedKey,
    DormantKey,
    RefusedTools(RecentRefusals),
    NewNetwork(Networks),
    ResultVolume(OpenCalls),
}

pub(in crate::alert) struct IntrusionWatch {
    alert: Alert,
    rule: Rule,
    baselines: Baselines,
}

impl IntrusionWatch {
    /// `alert` has its defaults filled in. `None` if it is another kind of alert.
    pub(in crate::alert) fn new(alert: &Alert, stored: Vec<&Baseline>) -> Option<Box<Self>> {
        let rule = match alert.watch() {
            AlertSource::Decoy => Rule::Decoy,
            AlertSource::RevokedKey => Rule::RevokedKey,
            AlertSource::DormantKey => Rule::DormantKey,
            AlertSource::RefusedTools => Rule::RefusedTools(RecentRefusals::default()),
            AlertSource::NewNetwork => Rule::NewNetwork(Networks::default()),
            AlertSource::ResultVolume => Rule::ResultVolume(OpenCalls::default()),
            _ => return None,
        };
        Some(Box::new(Self { alert: alert.clone(), rule, baselines: Baselines::new(stored) }))
    }

    /// Returns the log time from which events matter. Those before the alert's creation only teach it.
    pub(in crate::alert) fn start_ms(&self) -> u64 {
        let history_ms = match self.rule {
            Rule::Decoy | Rule::RevokedKey | Rule::DormantKey => 0,
            Rule::RefusedTools(_) => self.alert.window_ms,
            // The first of these days is incomplete.
            Rule::NewNetwork(_) | Rule::ResultVolume(_) => (limits::BASELINE_DAYS + 1) * DAY_MS,
        };
        self.alert.created_at_ms.saturating_sub(history_ms)
    }

    pub(in crate::alert) fn recall(&self) -> Recall {
        match self.rule {
            Rule::Decoy | Rule::RevokedKey | Rule::DormantKey | Rule::NewNetwork(_) => Recall::Nothing,
            Rule::RefusedTools(_) => Recall::Period(self.alert.window_ms),
            Rule::ResultVolume(_) => Recall::Events(OPEN_CALL_EVENTS),
        }
    }

    /// Covers the events for which [`IntrusionWatch::wants`] is true.
    pub(in crate::alert) fn probe(&self, selection: &Selection) -> Probe {
        let selector = selection.selector();
        match self.rule {
            Rule::Decoy => selector.field("reason", "decoy_*").into(),
            Rule::RevokedKey => selector.field("action", KEY_REFUSED_ACTION).into(),
            Rule::DormantKey => selector.field("action", KEY_RESUMED_ACTION).into(),
            Rule::RefusedTools(_) => selector.field("kind", EventKind::AccessDenied.name()).into(),
            Rule::NewNetwork(_) => selector.into(),
            Rule::ResultVolume(_) => Probe::any_of([
                selector.field("kind", EventKind::AccessGranted.name()),
                selection.tenant_selector().field("action", COMPLETION_ACTION),
            ]),
        }
    }

    pub(in crate::alert) fn wants(&self, selection: &Selection, event: &AuditEvent) -> bool {
        let is_for = |reason: Reason| event.reason == reason.code();
        let is_refused_key = event.action == KEY_REFUSED_ACTION;
        let is_refused_tool =
            event.kind == EventKind::AccessDenied && matches!(event.resource.kind.as_str(), "tool" | "model");
        let is_relevant = match self.rule {
            Rule::Decoy => {
                (is_refused_tool && is_for(Reason::DecoyTool)) || (is_refused_key && is_for(Reason::DecoyKey))
            }
            Rule::RevokedKey => is_refused_key && is_for(Reason::KeyRevoked),
            Rule::DormantKey => event.action == KEY_RESUMED_ACTION,
            Rule::RefusedTools(_) => is_refused_tool && refusals::REASONS.into_iter().any(is_for),
            Rule::NewNetwork(_) => !is_refused_key && key_of(&event.actor).is_some(),
            // The filter selects admissions, and a completion follows its admission.
            Rule::ResultVolume(_) if event.action == COMPLETION_ACTION => {
                return selection.has_tenant(event.tenant.as_str());
            }
            Rule::ResultVolume(_) => event.kind == EventKind::AccessGranted,
        };
        is_relevant && selection.holds(|name| event.field(name))
    }

    /// Learns from an event that it wants, and returns a signal if that is a sign of intrusion.
    pub(in crate::alert) fn observe(
        &mut self,
        state: &State,
        personal: &dyn PersonalPort,
        item: &Item,
    ) -> Option<Signal> {
        let of_root = as_root_key(state, item);
        let item = of_root.as_ref().unwrap_or(item);
        let (Self { alert, rule, baselines }, event) = (self, &item.event);
        let signal = match rule {
            Rule::Decoy => Some(single_event::decoy(state, event)),
            Rule::RevokedKey => Some(single_event::revoked_key(event)),
            Rule::DormantKey => single_event::dormant_key(alert, event),
            Rule::RefusedTools(recent) => {
                recent.observe(alert, event, &personal.reveal(state, &event.tenant, &event.resource.id))
            }
            Rule::NewNetwork(networks) => networks.observe(alert, baselines, (state, personal), item),
            Rule::ResultVolume(calls) => calls.observe(alert, baselines, item),
        };
        signal.filter(|_| event.log_time.0 >= alert.created_at_ms)
    }

    /// Returns the number of events whose address this node could not decrypt since the last call.
    pub(in crate::alert) fn take_unreadable(&mut self) -> u64 {
        match &mut self.rule {
            Rule::NewNetwork(networks) => std::mem::take(&mut networks.unreadable),
            _ => 0,
        }
    }

    /// Forgets the baselines of keys and principals that are gone.
    pub(in crate::alert) fn prune(&mut self, state: &State) {
        let is_of_keys = matches!(self.rule, Rule::NewNetwork(_));
        self.baselines.retain(|tenant, id, baseline| {
            if is_of_keys {
                networks::is_live(state, id)
            } else {
                volume::is_live(state, tenant, id, baseline)
            }
        });
    }

    /// Whether some baselines differ from the replicated ones.
    pub(in crate::alert) fn has_changes(&self) -> bool {
        self.baselines.has_changes()
    }

    /// Moves as many of them into `found` as fit into one entry.
    pub(in crate::alert) fn take_changes(&mut self, found: &mut AlertEvaluation) {
        self.baselines.take_changes(found);
    }
}

/// Returns the event of a run as one of its login or key. Otherwise a thief would escape each watch by starting runs.
fn as_root_key(state: &State, item: &Item) -> Option<Item> {
    let id = ApiKeyId::new(key_of(&item.event.actor)?).ok()?;
    let root = state.run(&id)?.ancestors.first()?;
    let mut event = item.event.clone();
    event.actor.via = format!("key:{root}");
    Some(Item { sealed: item.sealed.clone(), event })
}
