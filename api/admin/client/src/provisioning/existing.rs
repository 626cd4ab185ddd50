//! What earlier runs of provisioning have left in a cluster.

use only1mcp_domain::decide::Reason;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tonic::Status;

use crate::{AdminClient, error_code};

/// Begins the source of every run, and the id of every note.
const PREFIX: &str = "provisioning/";

/// Returns the source that owns the records of the run with this id.
pub fn run_source(run: &str) -> String {
    format!("{PREFIX}{run}")
}

/// Returns the name of the note that exists while `ctl` has not finished provisioning the tenant.
pub fn progress_note(tenant: &str) -> pb::RecordName {
    pb::RecordName { kind: "note".to_owned(), tenant: "system".to_owned(), name: format!("{PREFIX}{tenant}") }
}

/// Reads a record linearizably; `None` if it or its tenant does not exist.
pub async fn find(admin: &AdminClient, name: pb::RecordName) -> Result<Option<pb::KnownRecord>, Status> {
    let request = pb::GetRecordRequest { consistency: Some(pb::Consistency::default()), name: Some(name) };
    match admin.call(request).await {
        Ok(answer) => Ok(answer.record),
        Err(status) if error_code(&status) == "NOT_FOUND" => Ok(None),
        Err(status) if error_code(&status).eq_ignore_ascii_case(Reason::TenantUnknown.code()) => Ok(None),
        Err(status) => Err(status),
    }
}

/// Reads the record of a tenant, with its source.
pub async fn find_tenant(admin: &AdminClient, id: &str) -> Result<Option<pb::KnownRecord>, Status> {
    find(admin, pb::RecordName { kind: "tenant".to_owned(), tenant: id.to_owned(), name: id.to_owned() })
        .await
}

/// The existing state of a cluster under a tenant's id.
pub enum ExistingTenant {
    Nothing,
    Provisioned(Box<m::Tenant>),
    /// A tenant that was made otherwise, or is closed.
    Other,
}

impl ExistingTenant {
    pub async fn read(admin: &AdminClient, id: &str) -> anyhow::Result<Self> {
        let Some(known) = find_tenant(admin, id).await? else { return Ok(Self::Nothing) };
        let is_provisioned = known.source.trim_start_matches("system/").starts_with(PREFIX);
        Ok(match known.record.and_then(|record| record.kind) {
            Some(pb::record::Kind::Tenant(tenant))
                if is_provisioned && tenant.status() != m::TenantStatus::Closed =>
            {
                Self::Provisioned(Box::new(tenant))
            }
            _ => Self::Other,
        })
    }
}
