//! Investigates a scope, and reads and writes the records of incidents.

use std::time::Duration;

use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{Incident, PlainRecord, plain_record};
use tonic::Status;

use crate::AdminClient;

pub const KIND: &str = "incident";
/// The time that an investigation takes depends on the length of the trail. Callers may give up earlier.
const INVESTIGATION_TIMEOUT: Duration = Duration::from_hours(24);

/// Returns what the report of an incident covers. It stops growing when the incident is closed.
pub fn scope_of(incident: &Incident) -> pb::IncidentScope {
    let Incident { tenant, api_key, principal, upstream, since_ms, until_ms, closed_at_ms, .. } =
        incident.clone();
    let until_ms = if until_ms == 0 && closed_at_ms > since_ms { closed_at_ms } else { until_ms };
    pb::IncidentScope { tenant, api_key, principal, upstream, since_ms, until_ms }
}

/// Returns a new incident with this scope. Its title is its id.
pub fn with_scope(id: &str, scope: pb::IncidentScope, aware_at_ms: u64) -> Incident {
    let pb::IncidentScope { tenant, api_key, principal, upstream, since_ms, until_ms } = scope;
    Incident {
        tenant,
        id: id.to_owned(),
        title: id.to_owned(),
        api_key,
        principal,
        upstream,
        since_ms,
        until_ms,
        aware_at_ms,
        ..Incident::default()
    }
}

/// Returns the principals in the report that the open incident does not hold, such as callers since it was opened.
pub fn unheld<'r>(incident: &Incident, report: &'r pb::IncidentReport) -> Vec<&'r str> {
    let all = report.principals_to_hold.iter().filter(|_| incident.closed_at_ms == 0);
    all.filter(|id| !incident.legal_holds.contains(id)).map(String::as_str).collect()
}

/// Returns the request that stores an incident. Its response has no result if nothing changed. Without `if_revision`
/// it only creates one, because replacing an incident could lift its holds.
pub fn write_request(incident: Incident, options: pb::WriteOptions) -> pb::ApplyRequest {
    let plain = PlainRecord { kind: Some(plain_record::Kind::Incident(incident)) };
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Plain(plain)) });
    let records = vec![pb::WantedRecord {
        record,
        only_if_missing: options.if_revision.is_none(),
        ..Default::default()
    }];
    pb::ApplyRequest { options: Some(options), records, ..Default::default() }
}

fn incident_in(known: pb::KnownRecord) -> Option<(Incident, u64)> {
    match known.record?.kind? {
        pb::record::Kind::Plain(PlainRecord { kind: Some(plain_record::Kind::Incident(incident)) }) => {
            Some((incident, known.revision))
        }
        _ => None,
    }
}

impl AdminClient {
    /// Returns the report of a scope. `progress` gets the audit index that was reached, and the last one.
    pub async fn investigate(
        &self,
        scope: pb::IncidentScope,
        mut progress: impl FnMut(u64, u64),
    ) -> Result<pb::IncidentReport, Status> {
        let mut request = tonic::Request::new(pb::InvestigateRequest { scope: Some(scope) });
        request.set_timeout(INVESTIGATION_TIMEOUT);
        let mut stream = self.call(request).await?;
        while let Some(message) = stream.message().await? {
            match message.report {
                Some(report) => return Ok(report),
                None => progress(message.reached_index, message.end_index),
            }
        }
        Err(Status::unavailable("the investigation ended without a report: try again"))
    }

    /// Returns an incident with its revision.
    pub async fn get_incident(&self, tenant: &str, id: &str) -> Result<(Incident, u64), Status> {
        let name = pb::RecordName { kind: KIND.to_owned(), tenant: tenant.to_owned(), name: id.to_owned() };
        let request = pb::GetRecordRequest { consistency: self.consistency(), name: Some(name) };
        let known = self.call_once(request).await?.record;
        known.and_then(incident_in).ok_or_else(|| Status::internal("the node's answer is incomplete"))
    }

    /// Returns the open incidents and then the closed ones, each by their deadline.
    pub async fn list_incidents(&self, tenant: &str) -> Result<Vec<Incident>, Status> {
        let request =
            pb::ListRecordsRequest { kind: KIND.to_owned(), tenant: tenant.to_owned(), ..Default::default() };
        let known = self.list_all(request).await?.into_iter().filter_map(incident_in);
        let mut incidents: Vec<Incident> = known.map(|(incident, _)| incident).collect();
        incidents.sort_by_key(|incident| (incident.closed_at_ms > 0, incident.aware_at_ms));
        Ok(incidents)
    }
}
