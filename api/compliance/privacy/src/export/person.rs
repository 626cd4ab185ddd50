//! Which events belong to a person, and how much of each the export shows.

use std::collections::{BTreeMap, VecDeque};

use only1mcp_domain::audit::{AuditEvent, ChainedEvent, EventActor, EventKind};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{CallId, PrincipalId, TenantId};
use only1mcp_domain::limits::SUBJECT_EXPORT_CALLS_MAX;
use only1mcp_domain::model::{CallPart, SlotPart};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::model as m;
use serde_json::Value;

use crate::json;

/// The kinds of resources whose id is that of their person.
const PERSONAL_RESOURCES: [&str; 3] = ["principal", "credential", "scim_user"];
/// The resources whose changes by others a person's own export shows. The rest, such as alerts and incidents, could warn
/// an intruder who has the person's login.
const OWN_RESOURCES: [&str; 11] = [
    "api_key",
    "approval",
    "attribution",
    "budget",
    "credential",
    "grant",
    "link",
    "principal",
    "review_campaign",
    "scim_user",
    "upstream",
];
/// The details that a person's own export shows. Others reveal detection rules, or identify patients and customers.
const OWN_DETAILS: [&str; 18] = [
    "approver",
    "client",
    "client_version",
    "count",
    "duration_ms",
    "grant",
    "name",
    "outcome",
    "principal",
    "project",
    "provider",
    "purpose",
    "result_bytes",
    "role",
    "role_path",
    "upstream",
    "wanted",
    "why",
];

/// The person whose data is exported.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Person {
    pub tenant: TenantId,
    pub id: PrincipalId,
    /// The person reads the export, and no administrator has reviewed it.
    pub is_own: bool,
}

impl Person {
    pub fn key(&self) -> (TenantId, PrincipalId) {
        (self.tenant.clone(), self.id.clone())
    }

    /// Returns the detail `asked` of the event that records an export of the person's data.
    pub fn export_text(&self) -> String {
        format!("subject={}", self.id)
    }

    /// Whether the event admits a call of the person whose recording belongs in the export.
    pub fn has_recording(&self, state: &State, event: &AuditEvent) -> bool {
        let until =
            CallPart::ALL.into_iter().filter_map(|part| event.detail(part.detail())?.parse::<u64>().ok());
        let Some(until) = until.map(TimestampMs).max() else { return false };
        let is_caller = event.tenant == self.tenant && self.is(&event.actor);
        // An impersonator wrote those arguments, and a recording beyond its expiry would reveal a legal hold.
        let is_hidden = self.is_own && (event.impersonator.is_some() || until <= state.log_time);
        is_caller && !is_hidden && state.keeps_recording(&self.key(), until)
    }

    fn is(&self, actor: &EventActor) -> bool {
        actor.tenant == self.tenant.as_str() && actor.id == self.id.as_str()
    }

    /// Whether an alert's subject, which is a list of words, names the person.
    pub(super) fn is_in(&self, subject: &str) -> bool {
        subject.split_whitespace().any(|word| word == self.id.as_str())
    }

    fn is_topic_of(&self, event: &AuditEvent) -> bool {
        let (id, kind, item) = (self.id.as_str(), event.resource.kind.as_str(), event.resource.id.as_str());
        // Parsing only what contains the id keeps a long trail cheap.
        let states = event.before_state.iter().chain(&event.after_state).filter(|text| text.contains(id));
        let mut records = states.filter_map(|text| serde_json::from_str::<Value>(text).ok());
        (PERSONAL_RESOURCES.contains(&kind) && item == id)
            || (kind == "attribution" && item.strip_prefix("principal/") == Some(id))
            || (kind == "alert" && event.detail("subject").is_some_and(|subject| self.is_in(subject)))
            || event.detail("principal") == Some(id)
            || event.detail("asked").is_some_and(|asked| asked == self.export_text())
            || records.any(|record| record.get("principal").and_then(Value::as_str) == Some(id))
    }

    /// Empties the decrypted parts that are another person's, such as the address of an administrator.
    fn withhold_others(&self, state: &State, event: &AuditEvent, parts: &mut [m::SealedPart]) {
        let own_key = self.key();
        for ((part, slot), opened) in event.personal.iter().zip(parts) {
            let is_own = match &event.impersonator {
                Some(by) if *part == SlotPart::Context => self.is(by),
                _ => state.lookup.subject_of(slot.key) == Some(&own_key),
            };
            if !is_own && opened.status == "open" {
                opened.inside.clear();
                "withheld".clone_into(&mut opened.status);
            }
        }
    }

    /// Reduces an event to what the person may read without a review.
    fn reduce(&self, event: &mut AuditEvent, is_topic: bool) {
        let is_about_another = !is_topic && event.detail("principal").is_some();
        event.details.retain(|(name, _)| !is_about_another && OWN_DETAILS.contains(&name.as_str()));
        event.personal.clear();
        if !is_topic {
            (event.before_state, event.after_state, event.diff) = (None, None, None);
        }
        if !self.is(event.impersonator.as_ref().unwrap_or(&event.actor)) {
            (event.ip_address, event.user_agent, event.geo_location) = (None, String::new(), None);
        }
        // The caller of a decoy was told this reason.
        if event.reason == Reason::DecoyTool.code() {
            Reason::NoPermission.code().clone_into(&mut event.reason);
        }
    }
}

/// Picks a person's events from a trail that is read from its oldest event on.
pub struct EventSelection<'p> {
    person: &'p Person,
    /// The items of the calls that have no outcome yet.
    open_calls: BTreeMap<CallId, String>,
    /// The person's latest calls, the oldest first.
    latest_calls: VecDeque<CallId>,
}

impl<'p> EventSelection<'p> {
    pub fn new(person: &'p Person) -> Self {
        Self { person, open_calls: BTreeMap::new(), latest_calls: VecDeque::new() }
    }

    /// Returns the event as the export shows it; `None` if it is not the person's. `open` decrypts its personal data.
    pub fn select(
        &mut self,
        state: &State,
        sealed: &ChainedEvent,
        mut event: AuditEvent,
        open: impl FnOnce(&AuditEvent) -> Vec<m::SealedPart>,
    ) -> Option<Value> {
        let person = self.person;
        // INVARIANT: P7
        if event.tenant != person.tenant {
            return None;
        }
        let is_actor = std::iter::once(&event.actor).chain(&event.impersonator).any(|by| person.is(by));
        let called_item = self.follow_call(&event, is_actor);
        // Holds, and erasures that a hold has refused, are `subject.` events.
        let is_hidden = person.is_own
            && (!OWN_RESOURCES.contains(&event.resource.kind.as_str())
                || event.action.starts_with("subject."));
        let is_topic = !is_hidden && person.is_topic_of(&event);
        if !is_actor && !is_topic && called_item.is_none() {
            return None;
        }
        let mut parts = open(&event);
        person.withhold_others(state, &event, &mut parts);
        if person.is_own {
            person.reduce(&mut event, is_topic);
        }
        let mut shown = json::event(sealed, &event, json::personal(&parts));
        if let Some(item) = called_item {
            json::set(&mut shown, "called_item", item);
        }
        Some(shown)
    }

    /// Notes the person's calls, and returns the item of the one whose outcome the event records.
    fn follow_call(&mut self, event: &AuditEvent, is_actor: bool) -> Option<String> {
        let call = event.call?;
        if event.action == "call.complete" {
            return self.open_calls.remove(&call);
        }
        if is_actor && event.kind == EventKind::AccessGranted {
            self.open_calls.insert(call, event.resource.id.clone());
            self.latest_calls.push_back(call);
            if self.latest_calls.len() > SUBJECT_EXPORT_CALLS_MAX
                && let Some(oldest) = self.latest_calls.pop_front()
            {
                self.open_calls.remove(&oldest);
            }
        }
        None
    }
}
