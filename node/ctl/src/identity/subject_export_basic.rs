//! A person's export from a node without the Privacy service, as during a rolling upgrade. Its other RPCs give the
//! account, the person's events and the recordings.

use only1mcp_client::audit::{Event, find};
use only1mcp_client::{PAGE_SIZE, Pager};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_privacy::export::{ExportWriter, List, Person, sections, write_account};
use only1mcp_privacy::json;
use only1mcp_proto::admin as pb;
use only1mcp_tls::host::HostClock;
use tonic::Code;

use super::subject_export::Files;
use crate::audit::{failure, to_json};
use crate::client::session::Session;

const OMITTED: &str = "Grants, keys, outcomes of calls, SCIM data and costs, because this node is too old to export \
    them. Other people's names and addresses in events are not withheld. Ask an upgraded node.";

/// The id of a call that has a recording, and the audit index of its admission.
type RecordedCall = (String, u64);

pub(super) async fn write(
    session: &Session,
    status: &pb::GetSubjectResponse,
    files: &mut Files<'_>,
) -> anyhow::Result<pb::SubjectExportSummary> {
    let (tenant, id) = (TenantId::new(&status.tenant)?, PrincipalId::new(&status.principal)?);
    let person = Person { tenant, id, is_own: false };
    let trail = pb::AuditFilter { tenant: status.tenant.clone(), ..Default::default() };
    let newest = Box::pin(find(session, trail.clone(), false, 1)).await.map_err(failure)?;
    let to_index = newest.first().map_or(0, |event| event.index);
    let mut export =
        Export { session, status, writer: ExportWriter::new(&person, HostClock.now_ms(), to_index) };

    let account = export.account().await?;
    let account = account.and_then(|record| Some((record.principal?, record.revision)));
    write_account(&mut export.writer, &person, status, account);
    let (events, recorded) = Box::pin(export.events(pb::AuditFilter { to_index, ..trail }, files)).await?;
    let recordings = Box::pin(export.recordings(&recorded, files)).await?;
    let mut omitted = vec![OMITTED.to_owned()];
    if recordings == 0 && !recorded.is_empty() {
        omitted.push(export.writer.omit_recordings(recorded.len() as u64));
    }
    let (text, document) = export.writer.finish(&omitted);
    files.append(text.as_bytes(), document.html().as_bytes())?;
    Ok(pb::SubjectExportSummary { events, cost_records: 0, recordings, omitted })
}

struct Export<'a> {
    session: &'a Session,
    status: &'a pb::GetSubjectResponse,
    writer: ExportWriter,
}

impl Export<'_> {
    /// `None` if the principal was deleted.
    async fn account(&self) -> anyhow::Result<Option<pb::PrincipalRecord>> {
        let request = pb::GetPrincipalRequest {
            consistency: self.session.consistency(),
            tenant: self.status.tenant.clone(),
            principal: self.status.principal.clone(),
        };
        match self.session.call_once(request).await {
            Ok(answer) => Ok(answer.record),
            Err(status) if status.code() == Code::NotFound => Ok(None),
            Err(status) => Err(status.into()),
        }
    }

    /// Writes the person's events, with the changes of the account between them.
    async fn events(
        &mut self,
        trail: pb::AuditFilter,
        files: &mut Files<'_>,
    ) -> anyhow::Result<(u64, Vec<RecordedCall>)> {
        let (session, status) = (self.session, self.status);
        let about = pb::AuditFilter { item: status.principal.clone(), ..trail.clone() };
        let changes = Box::pin(find(session, about, true, usize::MAX)).await.map_err(failure)?;
        let mut changes =
            changes.into_iter().filter(|event| event.content.resource.kind == "principal").peekable();
        let by = pb::AuditFilter { principal: status.principal.clone(), ..trail };
        let kept_after_ms = if status.hold.is_empty() { HostClock.now_ms() } else { 0 };
        let (mut pager, mut recorded) = (Pager::new(), Vec::new());
        let mut list = self.writer.begin(&sections::EVENTS);
        while let Some(page_token) = pager.next_token() {
            let request = pb::QueryAuditRequest {
                consistency: session.consistency(),
                filter: Some(by.clone()),
                oldest_first: true,
                page_size: PAGE_SIZE,
                page_token,
                ..Default::default()
            };
            let page = pager.advance(session.call_once(request).await?);
            for record in page.records {
                let event = Event::decode(record)?;
                while let Some(change) = changes.next_if(|change| change.index <= event.index) {
                    if change.index < event.index {
                        self.writer.push(&mut list, &to_json(&change.record)?);
                    }
                }
                self.writer.push(&mut list, &to_json(&event.record)?);
                // The filter also matches calls that the person made while acting as somebody else.
                let actor = &event.content.actor;
                let is_caller = actor.id == status.principal && actor.tenant == status.tenant;
                if is_caller && event.recorded_until_ms().is_some_and(|until_ms| until_ms > kept_after_ms) {
                    recorded.push((event.call(), event.index));
                }
            }
            self.flush(files)?;
        }
        for change in changes {
            self.writer.push(&mut list, &to_json(&change.record)?);
        }
        Ok((self.writer.end(list), recorded))
    }

    /// Writes nothing, and returns 0, if the caller may not read recordings.
    async fn recordings(&mut self, calls: &[RecordedCall], files: &mut Files<'_>) -> anyhow::Result<u64> {
        let session = self.session;
        let mut list: Option<List> = None;
        for (call, index) in calls {
            let request = pb::ReadRecordingRequest {
                consistency: session.consistency(),
                tenant: self.status.tenant.clone(),
                call: call.clone(),
                admission_index: *index,
            };
            let found = match session.call(request).await {
                Ok(found) => found,
                Err(status) if list.is_none() && status.code() == Code::PermissionDenied => break,
                Err(status) => return Err(status.into()),
            };
            let begun = list.get_or_insert_with(|| self.writer.begin(&sections::RECORDINGS));
            self.writer.push(begun, &json::recording(&found));
            self.flush(files)?;
        }
        Ok(list.map_or(0, |list| self.writer.end(list)))
    }

    fn flush(&mut self, files: &mut Files<'_>) -> anyhow::Result<()> {
        files.report_progress(self.writer.records());
        files.append(self.writer.take_json().as_bytes(), &[])
    }
}
