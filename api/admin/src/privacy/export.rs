//! Reads a person's records, events, cost records and recordings, in one pass over each.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_cluster::Opened;
use only1mcp_domain::State;
use only1mcp_domain::audit::{AuditEvent, ChainedEvent};
use only1mcp_domain::groups::GroupResolver;
use only1mcp_domain::model::{Confidential, Permission, SlotPart};
use only1mcp_domain::time::TimestampMs;
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_privacy::export::{Encrypted, EventSelection, ExportWriter, Person, sections, write_records};
use only1mcp_privacy::json;
use only1mcp_proto::admin as pb;
use only1mcp_tables::costs::ColumnLocator;
use only1mcp_totals::{Attribute, Condition, CostHistory, Dimension, Posting};
use tokio::time::{Duration, Instant};

use super::output::{Forms, Output};
use crate::audit::Trail;
use crate::audit::row_filter::{Related, RowFilter};
use crate::audit::search::Search;
use crate::audit_event::read_event;
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::costs::cost_record;
use crate::costs::source::{PortSource, TOO_LARGE};
use crate::error::AdminError;
use crate::long_read::ResponseSender;
use crate::ports::View;
use crate::recordings::read::read_call;
use crate::subjects::{Context, open_approval, open_event, open_key, open_principal};

/// How long the search for the events of one recorded call may take.
const RECORDING_SEARCH: Duration = Duration::from_mins(2);
/// Frequent events that concern only their actor or their item, by which they are found.
const FREQUENT_KINDS: &str = "AccessGranted|AccessDenied|DataAccess|LoginSuccess|AuditLogAccess";

const PROFILE_OMITTED: &str = "The SCIM profile and the phone number: they need AuditExport.";
const CONTEXT_OMITTED: &str = "IP addresses and user agents: they need AuditExport.";
const ARGUMENTS_OMITTED: &str =
    "The arguments of calls that await approval. Only the person's own export has them.";
const OWN_OMISSIONS: [&str; 2] = [
    "Other people's data, and the results of recorded calls, which can hold it. An administrator can review and export the results.",
    "Whether security monitoring, investigations or legal holds concern you. An administrator can export that too.",
];
const OTHERS_OMITTED: &str = "Other people's names and addresses in events. Recordings and changed records can still \
    hold other people's data: review them before you hand this export over.";

pub(super) struct Export {
    pub(super) core: Arc<Core>,
    pub(super) call: AdminCall,
    /// The state when the export began.
    pub(super) view: View,
    pub(super) person: Person,
}

/// The person's calls that have recordings.
#[derive(Default)]
struct RecordedCalls {
    count: u64,
    /// The audit indexes of the first and the last admission.
    first: u64,
    last: u64,
}

impl Export {
    pub(super) async fn send(
        &self,
        status: &pb::GetSubjectResponse,
        forms: Forms,
        sender: &ResponseSender<pb::ExportSubjectResponse>,
    ) -> Result<(), AdminError> {
        let writer = ExportWriter::new(&self.person, self.view.now.0, self.view.state.chain.index.0);
        let mut out = Output { writer, forms, sender };
        let mut omitted = self.records(&mut out.writer, status);
        let (events, recorded) = Box::pin(self.events(&mut out)).await?;
        let cost_records = Box::pin(self.costs(&mut out)).await?;
        let recordings = if recorded.count == 0 {
            0
        } else if self.may_read(Permission::RecordingView) {
            Box::pin(self.recordings(&mut out, &recorded)).await?
        } else {
            omitted.push(out.writer.omit_recordings(recorded.count));
            0
        };
        if self.person.is_own {
            omitted.extend(OWN_OMISSIONS.map(str::to_owned));
        } else {
            omitted.push(OTHERS_OMITTED.to_owned());
        }
        out.finish(pb::SubjectExportSummary { events, cost_records, recordings, omitted }).await
    }

    fn may_read(&self, permission: Permission) -> bool {
        let need = RequiredAuthority::InTenant(permission);
        self.person.is_own || self.core.may(&self.call, &self.view, &self.person.tenant, &need)
    }

    /// Returns the newest state, so that a revocation stops the export and an erasure takes effect in it.
    fn authorized_view(&self) -> Result<View, AdminError> {
        let view = self.core.ports.cluster.view();
        self.core.authorize(&self.call, &view, &self.person.tenant)?;
        Ok(view)
    }

    /// Earlier data is that of a deleted principal with the same id, who may have been somebody else.
    fn since(&self) -> TimestampMs {
        let record = self.view.state.principals.get(&self.person.key()).filter(|_| self.person.is_own);
        record.map_or(TimestampMs(0), |record| record.value.created_at)
    }

    /// Writes what the state holds, and returns what is left out of that.
    fn records(&self, writer: &mut ExportWriter, status: &pb::GetSubjectResponse) -> Vec<String> {
        let (core, state, person) = (&*self.core, &*self.view.state, &self.person);
        let mut omitted = BTreeSet::new();
        if core.ports.personal.serves(state, &person.tenant).is_err() {
            omitted.insert(
                "All encrypted data, which this node cannot decrypt. Ask a node in the tenant's region."
                    .to_owned(),
            );
        }
        if !self.may_read(Context::PERMISSION) {
            omitted.insert(CONTEXT_OMITTED.to_owned());
        }
        let mut decrypt = |what: Encrypted, text: &Confidential| {
            let (is_readable, omission) = match what {
                Encrypted::Profile => (self.may_read(Permission::AuditExport), PROFILE_OMITTED),
                Encrypted::Arguments => (person.is_own, ARGUMENTS_OMITTED),
            };
            if !is_readable {
                omitted.insert(omission.to_owned());
                return Err("withheld".to_owned());
            }
            let Some(slot) = &text.slot else { return Ok(text.text.clone()) };
            match core.ports.personal.open(state, SlotPart::Secrets, slot) {
                Opened::Open { fields, .. } => {
                    Ok(fields.into_iter().next().map(|(_, text)| text).unwrap_or_default())
                }
                closed => Err(closed.status().into_owned()),
            }
        };
        let record = state.principals.get(&person.key());
        let account = record.map(|record| (open_principal(core, state, &record.value), record.revision));
        write_records(writer, (&self.with_reasons(), person), status, account, &mut decrypt);
        omitted.into_iter().collect()
    }

    /// Returns a copy of the state in which the reasons in the person's records are decrypted.
    fn with_reasons(&self) -> State {
        let (state, Person { tenant, id, .. }) = (&*self.view.state, &self.person);
        let mut copy = state.clone();
        for key in state.lookup.keys_of(tenant, id) {
            if let Some(record) = copy.api_keys.get_mut(key) {
                record.value = open_key(&self.core, state, &record.value);
            }
        }
        for approval in state.approvals_of(tenant, id) {
            if let Some(record) = copy.plain.approvals.get_mut(&(tenant.clone(), approval.id.clone())) {
                record.value = open_approval(&self.core, state, approval);
            }
        }
        copy
    }

    /// Reads the next events that may match, and moves `left` past them.
    async fn next_events(
        &self,
        search: &mut Search<'_>,
        left: &mut Span,
    ) -> Result<Vec<(ChainedEvent, AuditEvent)>, AdminError> {
        let since = self.since();
        let mut events = Vec::new();
        for sealed in search.next_waiting(&self.core, left).await? {
            *left = left.after(sealed.index.0, false);
            if let Some(event) = read_event(&self.core, &sealed).filter(|event| event.log_time >= since) {
                events.push((sealed, event));
            }
        }
        Ok(events)
    }

    fn of_tenant(&self) -> Selector {
        Selector::tenants([&self.person.tenant])
    }

    fn own_rows(&self, related: Related) -> RowFilter {
        let rows = RowFilter::new(Trail::Of(self.person.tenant.clone()), related);
        rows.principal_and_item(self.person.id.as_str(), "")
    }

    async fn events(&self, out: &mut Output<'_>) -> Result<(u64, RecordedCalls), AdminError> {
        let id = Some(self.person.id.as_str());
        let probe = Probe::any_of([
            self.of_tenant().actor_and_item(id, None, true),
            self.of_tenant().actor_and_item(None, id, false),
            // The index does not know whose grant or key an event changes.
            self.of_tenant().field("kind", &format!("!{FREQUENT_KINDS}")).field("action", "!session.end"),
        ]);
        let probe = probe.during(self.since().0, u64::MAX);
        let rows = self.own_rows(Related::CompletionsAndOtherEvents);
        let mut search = Search::new(&probe, &rows);
        let mut left = Span { from: 1, to: self.view.state.chain.index.0 };
        let (mut selection, mut recorded) = (EventSelection::new(&self.person), RecordedCalls::default());
        let mut list = out.writer.begin(&sections::EVENTS);
        let context = if self.may_read(Context::PERMISSION) { Context::Shown } else { Context::Withheld };
        while !left.is_empty() {
            let events = self.next_events(&mut search, &mut left).await?;
            let state = self.authorized_view()?.state;
            for (sealed, event) in events {
                if self.person.has_recording(&self.view.state, &event) {
                    let first = if recorded.count == 0 { sealed.index.0 } else { recorded.first };
                    recorded = RecordedCalls { count: recorded.count + 1, first, last: sealed.index.0 };
                }
                let open = |event: &AuditEvent| open_event(&self.core, &state, event, context).personal;
                if let Some(shown) = selection.select(&state, &sealed, event, open) {
                    out.writer.push(&mut list, &shown);
                }
            }
            out.flush().await?;
        }
        Ok((out.writer.end(list), recorded))
    }

    async fn costs(&self, out: &mut Output<'_>) -> Result<u64, AdminError> {
        let source = PortSource { ports: &self.core.ports, deadline: None };
        let history = CostHistory::new(&source, &self.view.state, &self.person.tenant);
        let filter = [Condition {
            dimension: Dimension::Attribute(Attribute::Principal),
            value: self.person.id.as_str(),
        }];
        let mut scan = history.scan_located(self.since(), ColumnLocator::new(&filter));
        let groups = GroupResolver::new(&self.view.state, &self.person.tenant);
        let mut list = out.writer.begin(&sections::COSTS);
        while let Some(page) = scan.page().await? {
            self.authorized_view()?;
            for record in &page {
                if history.matches(record, &filter).await? {
                    let original = history.original(record).await?;
                    let posting = Posting { record, original: original.as_ref() };
                    let message = cost_record::with_corrected(
                        &self.core,
                        &groups,
                        posting,
                        record.amount().map_err(|_| TOO_LARGE)?,
                    )?;
                    out.writer.push(&mut list, &json::cost(&message));
                }
            }
            out.flush().await?;
        }
        Ok(out.writer.end(list))
    }

    async fn recordings(&self, out: &mut Output<'_>, recorded: &RecordedCalls) -> Result<u64, AdminError> {
        let (core, person) = (&*self.core, &self.person);
        let probe = Probe::from(self.of_tenant().actor_and_item(Some(person.id.as_str()), None, false));
        let rows = self.own_rows(Related::Nothing);
        let mut search = Search::new(&probe, &rows);
        let mut left = Span { from: recorded.first, to: recorded.last };
        let mut list = out.writer.begin(&sections::RECORDINGS);
        while !left.is_empty() {
            for (sealed, event) in self.next_events(&mut search, &mut left).await? {
                let Some(id) = event.call.filter(|_| person.has_recording(&self.view.state, &event)) else {
                    continue;
                };
                let view = self.authorized_view()?;
                if !person.is_own {
                    let need = RequiredAuthority::InTenant(Permission::RecordingView);
                    core.authorize_need(&self.call, &view, &person.tenant, &need)?;
                }
                let call = (&self.call, Instant::now() + RECORDING_SEARCH);
                let mut found = read_call(core, call, &view, &person.tenant, (id, sealed.index.0)).await?;
                if person.is_own {
                    found.result = found.result.map(withheld);
                }
                out.writer.push(&mut list, &json::recording(&found));
                out.flush().await?;
            }
        }
        Ok(out.writer.end(list))
    }
}

/// The person may have lost access to what a tool returned.
fn withheld(result: pb::RecordedContent) -> pb::RecordedContent {
    if result.expires_at_ms == 0 {
        return result;
    }
    pb::RecordedContent {
        status: "withheld".to_owned(),
        explanation: "A result can hold other people's data. Ask an administrator for it.".to_owned(),
        expires_at_ms: result.expires_at_ms,
        ..Default::default()
    }
}
