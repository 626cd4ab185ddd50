//! Admits an upstream or a sink to a test before it is saved. A test reaches other systems with the tenant's secrets, so
//! it needs all that the write would: its checks, its permissions and an audit event.

use std::sync::Arc;

use only1mcp_apply::required_for_change;
use only1mcp_domain::State;
use only1mcp_domain::activity::{AuditRead, AuditReadKind};
use only1mcp_domain::command::RecordWrite;
use only1mcp_domain::model::{AnyRecord, RecordName};
use only1mcp_proto::admin as pb;
use tokio::time::{Duration, Instant, timeout_at};

use crate::audit::read_record::record_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::records::applied_to_copy;

/// A test ends this long before its request, so that the caller learns why it failed.
const RESPONSE_MARGIN: Duration = Duration::from_millis(500);

pub(crate) fn deadline(call: &AdminCall) -> Instant {
    call.deadline.checked_sub(RESPONSE_MARGIN).unwrap_or(call.deadline)
}

/// Returns the record as it would be stored, and the state that would have it.
pub(crate) async fn check(
    core: &Arc<Core>,
    call: &AdminCall,
    view: &View,
    name: &RecordName,
    kind: pb::record::Kind,
) -> Result<(AnyRecord, Arc<State>), AdminError> {
    let wanted = pb::WantedRecord { record: Some(pb::Record { kind: Some(kind) }), ..Default::default() };
    let request = pb::ApplyRequest { records: vec![wanted], ..Default::default() };
    let after = Box::pin(applied_to_copy(core, call, view, request)).await?;
    let record = after.record(name).ok_or_else(mismatch)?.value;
    // A dry run is also open to those who may only read the record.
    let write = RecordWrite::Put { record: Box::new(record.clone()), if_revision: None };
    core.authorize_required(call, view, required_for_change(&view.state, &write)?)?;
    Ok((record, after))
}

/// Records the test of a checked and decrypted record, and then reads its referenced secrets. `target` has no secrets.
pub(crate) async fn begin(
    core: &Core,
    call: &AdminCall,
    record: AnyRecord,
    target: &str,
) -> Result<AnyRecord, AdminError> {
    let RecordName { kind, tenant, name } = record.name();
    let asked = format!("{}{kind} {name}: {target}", AuditRead::UNSAVED_TEST);
    record_read(core, call, AuditReadKind::Query, (tenant, false), asked, 0)?;
    // A field that keeps its reference fails the test.
    let resolved = timeout_at(deadline(call), core.ports.secrets.read_once(record.clone())).await;
    Ok(resolved.unwrap_or(record))
}

/// The error for a request that names another record than it defines.
pub(crate) fn mismatch() -> AdminError {
    AdminError::invalid(
        "definition",
        "must belong to the request's tenant, and cannot be combined with an id",
    )
}
