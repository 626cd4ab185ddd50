//! The DataAccessReports service: lists the calls that named one patient or customer, and those whose subjects are
//! unknown. The id is hashed at once, so no event, log line, error or page token has it.

use std::collections::BTreeMap;

use only1mcp_domain::State;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::data_access::{DataAccess, SubjectKey, named_classes, report_text, unknown_classes};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{CallPart, DataClass, Recipient};
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_proto::admin as pb;
use tokio::time::{Duration, Instant};

use crate::audit::read_record::record_read;
use crate::audit::scan_matching;
use crate::audit_event::read_event;
use crate::call::{AdminCall, SCHEDULE_REQUEST_PREFIX};
use crate::core::Core;
use crate::error::AdminError;
use crate::page::{Cursor, filter_digest, page_size};
use crate::recordings::events::{CallSearch, IndexedEvent};

/// How long one page searches. Its token continues from there.
const PAGE_TIME: Duration = Duration::from_secs(2);
/// The `found_in` of an unattributed call.
const UNKNOWN: &str = "unknown";

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListDataAccessRequest,
) -> Result<pb::ListDataAccessResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let class = DataClass::parse(&message.data_class)
        .ok_or_else(|| AdminError::invalid("data_class", "is not one of phi_data, personal_data"))?;
    if message.subject_id.trim().is_empty() {
        return Err(AdminError::invalid("subject_id", "is empty: give the id as it appears in calls"));
    }
    let (from_ms, to_ms) = (message.from_ms, if message.to_ms == 0 { u64::MAX } else { message.to_ms });
    if to_ms <= from_ms {
        return Err(AdminError::invalid("to_ms", "is not after from_ms"));
    }
    let size = page_size(message.page_size)?;
    let key = SubjectKey::of(&view.state, &tenant).ok_or(AdminError::Stale)?;
    let hash = key.hash(class, &message.subject_id).to_string();
    let asked = format!("{} from_ms={from_ms} to_ms={}", report_text(class, &hash), message.to_ms);
    let asked = if message.named_only { format!("{asked} named_only") } else { asked };
    let digest = filter_digest(call, &[tenant.as_str(), asked.as_str()]);
    let head = view.state.chain.index.0;
    let mut left = if message.page_token.is_empty() {
        Span { from: 1, to: head }
    } else {
        parse_span(&Cursor::open(&message.page_token, &view, digest)?.after)
            .ok_or(AdminError::PageTokenInvalid)?
    };

    let _read = core.long_reads.begin()?;
    let unknown_of = (!message.named_only).then_some(class);
    let search =
        SubjectSearch { core, tenant: &tenant, hash: &hash, unknown_of, head, deadline: call.deadline };
    let entries = Box::pin(search.page(&mut left, (from_ms, to_ms), size)).await?;
    // Unlike queries, exports are never combined into one event, so the trail shows each subject that was looked up.
    record_read(core, call, AuditReadKind::Export, (tenant, false), asked, entries.len() as u64)?;
    let (unattributed, accesses) = entries.into_iter().partition(|entry| entry.found_in == UNKNOWN);
    let cursor = Cursor { log_index: view.state.last_applied, after: format!("{}-{}", left.from, left.to) };
    let next_page_token = cursor.seal(&view, digest).filter(|_| !left.is_empty()).unwrap_or_default();
    Ok(pb::ListDataAccessResponse {
        read: core.read_info(&view),
        accesses,
        unattributed,
        next_page_token,
        subject_hash: hash,
    })
}

fn parse_span(text: &str) -> Option<Span> {
    let (from, to) = text.split_once('-')?;
    Some(Span { from: from.parse().ok()?, to: to.parse().ok()? })
}

/// A search for one subject in the trail of one tenant. INVARIANT: P7
struct SubjectSearch<'a> {
    core: &'a Core,
    tenant: &'a TenantId,
    hash: &'a str,
    /// The class whose calls with unknown subjects are listed too.
    unknown_of: Option<DataClass>,
    /// The last index of the trail.
    head: u64,
    deadline: Instant,
}

impl SubjectSearch<'_> {
    /// Returns up to `size` calls from the start of `left`, and moves that past what was read.
    async fn page(
        &self,
        left: &mut Span,
        (from_ms, to_ms): (u64, u64),
        size: usize,
    ) -> Result<Vec<pb::DataAccessEntry>, AdminError> {
        let named = Selector::tenants([self.tenant]).actor_and_item(None, Some(self.hash), false);
        let unknown = self.unknown_of.map(|class| Selector::tenants([self.tenant]).unknown_subjects(class));
        let selectors = [named].into_iter().chain(unknown);
        let (probe, until) = (Probe::any_of(selectors).during(from_ms, to_ms), Instant::now() + PAGE_TIME);
        let mut entries = Vec::new();
        while !left.is_empty() && Instant::now() < until {
            let candidates = scan_matching(self.core, &probe, left, false).await?;
            // Most calls end in the block in which they began, which spares the search for their admission.
            let mut admissions = BTreeMap::new();
            for chained in candidates.events {
                let index = chained.index.0;
                *left = left.after(index, false);
                let Some(event) = read_event(self.core, &chained).map(Box::new) else { continue };
                if event.log_time.0 >= to_ms {
                    *left = Span::EMPTY;
                    return Ok(entries);
                }
                if event.tenant != *self.tenant {
                    continue;
                }
                let admission = if event.kind == EventKind::AccessGranted {
                    admissions.insert(event.call, event.clone());
                    None
                } else {
                    admissions.remove(&event.call)
                };
                let is_candidate = self.is_named_in(&event) || self.is_unknown(&event, admission.as_deref());
                if event.log_time.0 >= from_ms && is_candidate {
                    entries.extend(self.entry(IndexedEvent::new(&chained, event), admission).await?);
                    if entries.len() >= size || Instant::now() >= until {
                        return Ok(entries);
                    }
                }
            }
        }
        Ok(entries)
    }

    fn is_named_in(&self, event: &AuditEvent) -> bool {
        DataAccess::hashes_in(&event.details).any(|hash| hash == self.hash)
    }

    fn is_unknown(&self, event: &AuditEvent, admission: Option<&AuditEvent>) -> bool {
        let in_arguments = admission.map(named_classes).unwrap_or_default();
        self.unknown_of.is_some_and(|class| unknown_classes(event, &in_arguments).contains(&class))
    }

    /// Joins a candidate with the other event of its call. `None` for a completion whose admission
    /// names the subject too, so that each call is listed once.
    async fn entry(
        &self,
        found: IndexedEvent,
        admission: Option<Box<AuditEvent>>,
    ) -> Result<Option<pb::DataAccessEntry>, AdminError> {
        let Some(call) = found.event.call else { return Ok(None) };
        let Self { core, tenant, head, deadline, .. } = *self;
        if found.event.kind == EventKind::AccessGranted {
            let search = CallSearch { core, tenant, call, head, deadline };
            let outcome = search.completion(&found).await?.map(|end| end.event.reason).unwrap_or_default();
            return Ok(Some(describe(&found, CallPart::Arguments.name(), Some(&*found.event), outcome)));
        }
        let search = CallSearch { core, tenant, call, head: found.index, deadline };
        let admission = match admission {
            Some(known) => Some(known),
            None => match search.admission(0).await {
                Ok(admission) => Some(admission.event),
                Err(AdminError::NotFound { .. }) => None,
                Err(error) => return Err(error),
            },
        };
        if admission.as_deref().is_some_and(|admission| self.is_named_in(admission)) {
            return Ok(None);
        }
        let found_in = if self.is_named_in(&found.event) {
            CallPart::Result.name()
        } else if self.is_unknown(&found.event, admission.as_deref()) {
            UNKNOWN
        } else {
            return Ok(None);
        };
        Ok(Some(describe(&found, found_in, admission.as_deref(), found.event.reason.clone())))
    }
}

fn describe(
    found: &IndexedEvent,
    found_in: &str,
    admission: Option<&AuditEvent>,
    outcome: String,
) -> pb::DataAccessEntry {
    let admitted = |field: &str| admission.map(|event| event.field(field).into_owned()).unwrap_or_default();
    let impersonator = admission.and_then(|event| event.impersonator.as_ref());
    pb::DataAccessEntry {
        audit_index: found.index,
        at_ms: found.event.log_time.0,
        call: found.event.field("call").into_owned(),
        principal: admitted("actor"),
        principal_tenant: admitted("actor_tenant"),
        impersonator: impersonator.map(|by| format!("{}/{}", by.tenant, by.id)).unwrap_or_default(),
        item: admitted("item"),
        upstream: admitted("details.upstream"),
        purpose: found.event.field("details.purpose").into_owned(),
        outcome,
        found_in: found_in.to_owned(),
    }
}

/// Whether the request is the run of a schedule that delivers to a sink without a current agreement. A client that
/// imitates the id of such a request only gets less.
pub(crate) fn is_for_uncovered_sink(state: &State, call: &AdminCall, tenant: &TenantId) -> bool {
    let id = call.request_id.strip_prefix(SCHEDULE_REQUEST_PREFIX).and_then(|id| RecordId::new(id).ok());
    let Some(schedule) = id.and_then(|id| state.plain.schedules.get(&(tenant.clone(), id))) else {
        return false;
    };
    let mut sinks = schedule.value.sinks.iter().filter_map(|id| state.sink(tenant, id));
    sinks.any(|sink| state.agreement_for(tenant, Recipient::Sink(&sink.value), state.log_time).is_none())
}
