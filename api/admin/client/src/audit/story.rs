//! Joins the events that belong together, by several queries, and says what each has to do with the subject.

use std::collections::BTreeMap;

use only1mcp_domain::activity::CALL_ACTIONS;
use only1mcp_domain::audit::EventOutcome;
use only1mcp_domain::limits;
use only1mcp_domain::model::Glob;
use only1mcp_domain::time::HOUR_MS;
use only1mcp_proto::admin::AuditFilter;
use serde_json::Value;

use super::{AuditError, Event, find, find_call};
use crate::AdminClient;

/// Changes of the same thing that are shown before and after an event.
const NEIGHBORS: usize = 5;
const CHANGES: &str = "!AccessGranted|AccessDenied|DataAccess|AuditLogAccess";

/// The events about one subject. What was found is kept if a search fails or is canceled.
pub struct Story<'s> {
    client: &'s AdminClient,
    /// Of each query. The results of [`limits::LIST_MAX`] calls are read at once, so it must be well above twice that.
    events_max: usize,
    /// Empty for the caller's, or `*`, until an event says which it is.
    pub tenant: String,
    /// Each event with its part in the story, by index.
    pub events: BTreeMap<u64, (String, Event)>,
    /// The parts of which there may be more than `events_max` events.
    pub truncated: Vec<String>,
}

impl<'s> Story<'s> {
    pub fn new(client: &'s AdminClient, tenant: String, events_max: usize) -> Self {
        Self { client, events_max, tenant, events: BTreeMap::new(), truncated: Vec::new() }
    }

    fn within(&self) -> AuditFilter {
        AuditFilter { tenant: self.tenant.clone(), ..Default::default() }
    }

    /// Adds what has these fields: from the start of `range` if it has one, else from its end.
    async fn add(
        &mut self,
        part: &str,
        fields: &[(&str, &str)],
        range: &AuditFilter,
        limit: usize,
    ) -> Result<(), AuditError> {
        // Nothing is related by a field that is not set, or that no pattern can name.
        if fields.iter().any(|(_, value)| value.split('|').any(|one| Glob::new(one.trim()).is_err())) {
            return Ok(());
        }
        let fields = fields.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let filter = AuditFilter { fields, ..range.clone() };
        let found = Box::pin(find(self.client, filter, range.from_index > 0, limit)).await?;
        if found.len() >= self.events_max {
            self.truncated.push(part.to_owned());
        }
        for event in found {
            self.events.entry(event.index).or_insert((part.to_owned(), event));
        }
        Ok(())
    }

    /// `id` is that of a call or of a decision.
    pub async fn of_call(&mut self, id: &str) -> Result<(), AuditError> {
        let found =
            Box::pin(find_call(self.client, &self.tenant, id)).await?.ok_or(AuditError::NotFound("event"))?;
        if found.content.call.is_none() {
            return Box::pin(self.of_index(found.index)).await;
        }
        let fields = [("call".to_owned(), found.call())].into();
        Box::pin(self.of_event(AuditFilter { fields, ..self.within() })).await
    }

    pub async fn of_index(&mut self, index: u64) -> Result<(), AuditError> {
        self.of_event(AuditFilter { from_index: index.max(1), to_index: index.max(1), ..self.within() }).await
    }

    /// Adds the newest event that matches, and what surrounds it.
    async fn of_event(&mut self, filter: AuditFilter) -> Result<(), AuditError> {
        let event = Box::pin(find(self.client, filter, false, 1)).await?.pop();
        let event = event.ok_or(AuditError::NotFound("event"))?;
        let (index, at_ms, all) = (event.index, event.content.log_time.0, self.events_max);
        self.tenant = event.content.tenant.to_string();
        let from_ms = at_ms.saturating_sub(limits::CALL_TIMEOUT_MS_MAX);
        let near = AuditFilter { to_index: index, from_ms, ..self.within() };
        let after = AuditFilter {
            from_index: index + 1,
            to_ms: at_ms + limits::CALL_TIMEOUT_MS_MAX,
            ..self.within()
        };
        let call = event.call();
        for range in [&near, &after] {
            self.add("the call", &[("call", &call)], range, all).await?;
        }
        self.events.entry(index).or_insert(("the event".to_owned(), event));
        // Only the admission says who called.
        let Some(event) = self.events.values().next().map(|(_, first)| Box::new(first.clone())) else {
            return Ok(());
        };
        let before = AuditFilter { to_index: event.index, ..self.within() };
        let (kind, item) = (event.content.resource.kind.as_str(), event.content.resource.id.as_str());
        for (kind, id) in [
            ("api_key", event.key()),
            ("grant", event.detail("grant")),
            ("upstream", event.detail("upstream")),
        ] {
            let fields = [("resource_kind", kind), ("item", id), ("outcome", "success")];
            self.add(&format!("its {kind}"), &fields, &before, 1).await?;
        }
        let by_grant = event.detail("grant").strip_prefix("approved:");
        let approvals: Vec<&str> = event.detail("approval").split(' ').chain(by_grant).collect();
        for id in approvals {
            self.add("its approval", &[("resource_kind", "approval"), ("item", id)], &before, all).await?;
        }
        if let ("tool_pin", Some((upstream, _))) = (kind, item.split_once(['+', '/'])) {
            self.add("what was approved", &[("action", "tool_pin.see"), ("item", upstream)], &before, 1)
                .await?;
        }
        let session = [("resource_kind", "session"), ("item", event.content.session_id.as_str())];
        let request =
            [("request_id", event.content.request_id.as_str()), ("actor", event.content.actor.id.as_str())];
        let changes = [("resource_kind", kind), ("item", item), ("kind", CHANGES)];
        for (range, close) in [(&before, &near), (&after, &after)] {
            self.add("its session", &session, range, 1).await?;
            self.add("same request", &request, close, all).await?;
            self.add(&format!("same {kind}"), &changes, range, NEIGHBORS).await?;
        }
        Ok(())
    }

    /// Adds what a principal did in `from_ms..to_ms`, and what was done to it.
    pub async fn of_person(&mut self, id: &str, from_ms: u64, to_ms: u64) -> Result<(), AuditError> {
        let (period, all) = (AuditFilter { from_ms, to_ms, ..self.within() }, self.events_max);
        self.add("did", &[], &AuditFilter { principal: id.to_owned(), ..period.clone() }, all).await?;
        self.add_results(to_ms.saturating_add(HOUR_MS)).await?;
        self.add("done to them", &[("resource_kind", "principal"), ("item", id)], &period, all).await?;
        // Calls change no record. Ruling them out spares a search through the text of each.
        let no_calls = format!("!{CALL_ACTIONS}|call.complete");
        let in_records = AuditFilter { text: format!("\"principal\":\"{id}\""), ..period };
        self.add("done to them", &[("action", &no_calls)], &in_records, all).await
    }

    pub async fn of_approval(&mut self, id: &str) -> Result<(), AuditError> {
        if !id.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
            return Err(AuditError::other("an approval id must consist of letters and digits"));
        }
        let (anywhere, all) = (self.within(), self.events_max);
        self.add("the approval", &[("resource_kind", "approval"), ("item", id)], &anywhere, all).await?;
        let events = self.events.values().map(|(_, event)| event);
        let steps: Vec<Event> =
            events.filter(|step| step.content.outcome == EventOutcome::Success).cloned().collect();
        self.tenant = steps.first().ok_or(AuditError::NotFound("approval"))?.content.tenant.to_string();
        let step = |action: &str| steps.iter().find(|step| step.content.action == action);
        let Some(given) = step("approval.approve").or(step("approval.break_glass")) else { return Ok(()) };
        let after: Value = serde_json::from_str(&given.content.field("after_state")).unwrap_or_default();
        let lasts = AuditFilter {
            from_index: given.index + 1,
            to_index: step("approval.end").map_or(0, |end| end.index),
            to_ms: after.get("ends_at_ms").and_then(Value::as_u64).unwrap_or_default(),
            ..self.within()
        };
        if after.get("status").and_then(Value::as_str) == Some("granted") {
            // Administrative events do not record the grant that allowed them, so all events of that period are shown.
            let of_tool =
                matches!(given.detail("wanted"), "call" | "tool").then(|| ("item", given.detail("name")));
            let by_asker = AuditFilter { principal: given.detail("principal").to_owned(), ..lasts };
            self.add("meanwhile", of_tool.as_slice(), &by_asker, all).await?;
        } else {
            self.add("the call", &[("details.approval", &format!("*{id}*"))], &lasts, all).await?;
        }
        let last_ms = self.events.values().map(|(_, event)| event.content.log_time.0).max();
        self.add_results(last_ms.unwrap_or_default() + limits::CALL_TIMEOUT_MS_MAX).await
    }

    /// Adds how the calls of the story have ended, before `to_ms`.
    async fn add_results(&mut self, to_ms: u64) -> Result<(), AuditError> {
        let calls = self.events.values().map(|(_, event)| (event.index, event.call()));
        let calls: Vec<(u64, String)> = calls.filter(|(_, call)| !call.is_empty()).collect();
        for some in calls.chunks(limits::LIST_MAX) {
            let from_index = some.first().map_or(0, |(index, _)| *index);
            let ids = some.iter().map(|(_, call)| call.as_str()).collect::<Vec<_>>().join("|");
            let later = AuditFilter { from_index, to_ms, ..self.within() };
            self.add("result", &[("call", &ids)], &later, self.events_max).await?;
        }
        Ok(())
    }
}
