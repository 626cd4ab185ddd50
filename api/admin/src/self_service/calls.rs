//! The caller's own calls, read from the audit trail. They hold only what the gateway already answered the caller.

use std::collections::BTreeMap;
use std::ops::Deref;

use only1mcp_domain::activity::{AuditReadKind, CALL_ACTIONS, is_call_action};
use only1mcp_domain::audit::{AuditEvent, EventKind, EventOutcome};
use only1mcp_domain::ids::CallId;
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_proto::admin as pb;

use super::scope::scoped_key;
use crate::audit::read_record::record_read;
use crate::audit::row_filter::{Related, RowFilter};
use crate::audit::search::Search;
use crate::audit::{Candidates, Trail, scan_matching};
use crate::audit_event::{decode_event_borrowed, read_event};
use crate::call::{AdminCall, Identity};
use crate::core::Core;
use crate::error::AdminError;
use crate::page::{Cursor, filter_digest, page_size};

/// Events that one page examines for calls, and again for their results. Skipped segments count too.
const LOOKED_AT_MAX: usize = 10_000;
const COMPLETION: &str = "call.complete";

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListOwnCallsRequest,
) -> Result<pb::ListOwnCallsResponse, AdminError> {
    let Identity { tenant, principal, .. } = &call.identity;
    let size = page_size(message.page_size)?;
    let view = core.read(call, message.consistency, tenant).await?;
    let digest = filter_digest(call, &[principal.as_str(), &message.refused_only.to_string()]);
    let head = view.state.chain.index.0;
    let to = match message.page_token.as_str() {
        "" => head,
        token => {
            Cursor::open(token, &view, digest)?.after.parse().map_err(|_| AdminError::PageTokenInvalid)?
        }
    };
    // Earlier events are those of a deleted principal with the same id.
    let created =
        view.state.principals.get(&(tenant.clone(), principal.clone())).map(|one| one.value.created_at.0);
    let mut search = CallSearch {
        identity: &call.identity,
        via: scoped_key(call, &view).map(|key| format!("key:{key}")),
        from_ms: message.from_ms.max(created.unwrap_or(0)),
        refused_only: message.refused_only,
        found: Vec::new(),
        results: BTreeMap::new(),
    };
    let _walk = core.long_reads.begin()?;
    let left = search.find_calls(core, Span { from: 1, to: to.min(head) }, size).await?;
    search.find_results(core, head).await?;
    let calls = search.finish();
    let asked = "own=true".to_owned();
    record_read(core, call, AuditReadKind::Query, (tenant.clone(), false), asked, calls.len() as u64)?;
    let next = Cursor { log_index: view.state.last_applied, after: left.to.to_string() };
    let next_page_token = next.seal(&view, digest).filter(|_| !left.is_empty()).unwrap_or_default();
    Ok(pb::ListOwnCallsResponse { read: core.read_info(&view), calls, next_page_token })
}

/// How an admitted call ended.
struct CallResult {
    outcome: EventOutcome,
    reason: String,
    duration_ms: Option<u64>,
}

struct CallSearch<'a> {
    identity: &'a Identity,
    /// Set if only the calls of one key count.
    via: Option<String>,
    from_ms: u64,
    refused_only: bool,
    /// The newest first, each with its id if it has a result to look for.
    found: Vec<(pb::OwnCall, Option<CallId>)>,
    results: BTreeMap<CallId, CallResult>,
}

impl CallSearch<'_> {
    /// Reads `left` backwards until it has `size` calls, and returns the range that remains.
    async fn find_calls(&mut self, core: &Core, mut left: Span, size: usize) -> Result<Span, AdminError> {
        let selector = Selector::tenants([&self.identity.tenant]).field("action", CALL_ACTIONS);
        let selector = selector.actor_and_item(Some(self.identity.principal.as_str()), None, false);
        let selector = if self.refused_only { selector.field("outcome", "denied") } else { selector };
        let probe = Probe::from(selector).during(self.from_ms, u64::MAX);
        let rows = RowFilter::new(Trail::Of(self.identity.tenant.clone()), Related::Completions)
            .principal_and_item(self.identity.principal.as_str(), "");
        let rows = self.via.iter().fold(rows, |rows, via| rows.field("via", via));
        let rows = if self.refused_only { rows.field("outcome", "denied") } else { rows };
        let mut search = Search::new(&probe, &rows);
        let mut looked_at = 0;
        while !left.is_empty() && looked_at < LOOKED_AT_MAX {
            let Candidates { events, skip_cost } = search.next(core, &mut left, true).await?;
            looked_at += skip_cost + events.len();
            for sealed in &events {
                left = left.after(sealed.index.0, true);
                let Some(event) = read_event(core, sealed) else { continue };
                if event.log_time.0 < self.from_ms {
                    return Ok(Span::EMPTY);
                }
                if self.is_own_call(&event) {
                    let admitted = event.call.filter(|_| event.outcome != EventOutcome::Denied);
                    self.found.push((own_call(sealed.index.0, &event), admitted));
                } else {
                    self.note_result(&event);
                }
                if self.found.len() == size {
                    return Ok(left);
                }
            }
        }
        Ok(left)
    }

    /// Looks for the results that were not among the events read so far. They follow their calls.
    async fn find_results(&mut self, core: &Core, head: u64) -> Result<(), AdminError> {
        let mut left = Span { from: 1, to: head };
        let mut looked_at = 0;
        while looked_at < LOOKED_AT_MAX {
            let open = self.found.iter().filter_map(|(call, id)| Some((call.index, (*id)?)));
            let open: Vec<_> = open.filter(|(_, id)| !self.results.contains_key(id)).collect();
            let Some((oldest, _)) = open.last() else { break };
            left.from = left.from.max(oldest + 1);
            if left.is_empty() {
                break;
            }
            let ids: Vec<String> = open.iter().map(|(_, id)| id.to_string()).collect();
            let selector = Selector::tenants([&self.identity.tenant]).field("call", &ids.join("|"));
            let Candidates { events, skip_cost } =
                scan_matching(core, &selector.into(), &mut left, false).await?;
            looked_at += skip_cost + events.len();
            events.iter().filter_map(decode_event_borrowed).for_each(|event| self.note_result(&event));
            left = events.last().map_or(left, |last| left.after(last.index.0, false));
        }
        Ok(())
    }

    fn is_own_call(&self, event: &AuditEvent) -> bool {
        let Identity { tenant, principal, .. } = self.identity;
        matches!(event.kind, EventKind::AccessGranted | EventKind::AccessDenied)
            && event.tenant == *tenant
            && (event.actor.tenant.as_str(), event.actor.id.as_str()) == (tenant.as_str(), principal.as_str())
            && is_call_action(&event.action)
            && self.via.as_ref().is_none_or(|via| *via == event.actor.via)
            && (!self.refused_only || event.outcome == EventOutcome::Denied)
    }

    fn note_result(&mut self, event: &AuditEvent<impl Deref<Target = str>>) {
        if let Some(id) = event.call.filter(|_| &*event.action == COMPLETION) {
            let (outcome, reason) = (event.outcome, String::from(&*event.reason));
            self.results
                .insert(id, CallResult { outcome, reason, duration_ms: number(event, "duration_ms") });
        }
    }

    fn finish(mut self) -> Vec<pb::OwnCall> {
        let complete = |(call, id): (pb::OwnCall, Option<CallId>)| {
            let Some(CallResult { outcome, reason, duration_ms }) =
                id.and_then(|id| self.results.remove(&id))
            else {
                return call;
            };
            let (outcome, reason) = match outcome {
                EventOutcome::Success => ("success", String::new()),
                EventOutcome::Failure | EventOutcome::Denied => ("failure", reason),
                EventOutcome::Unknown => ("unknown", String::new()),
            };
            pb::OwnCall { outcome: outcome.to_owned(), reason, duration_ms, ..call }
        };
        self.found.into_iter().map(complete).collect()
    }
}

fn own_call(index: u64, event: &AuditEvent) -> pb::OwnCall {
    pb::OwnCall {
        index,
        at_ms: event.log_time.0,
        kind: event.resource.kind.clone(),
        item: event.resource.id.clone(),
        outcome: if event.outcome == EventOutcome::Denied { "refused" } else { "unknown" }.to_owned(),
        reason: event.reason.clone(),
        count: number(event, "count").unwrap_or(1),
        duration_ms: None,
        key_id: event.actor.via.strip_prefix("key:").unwrap_or_default().to_owned(),
        run_as: event.impersonator.is_some(),
        resets_at_ms: number(event, "resets_at_ms"),
    }
}

fn number(event: &AuditEvent<impl Deref<Target = str>>, detail: &str) -> Option<u64> {
    event.detail(detail)?.parse().ok()
}
