//! Reads the recordings of one call.

use only1mcp_cluster::{Opened, RecordedText, RecordingSearch};
use only1mcp_domain::State;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::audit::{Digested, EventOutcome};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{CallId, Digest, PrincipalId, TenantId};
use only1mcp_domain::model::{CallPart, REST_OF_STREAM, SlotPart};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use tokio::time::Instant;

use super::events::{CallSearch, IndexedEvent};
use super::status::{Absence, Proof};
use crate::audit::check_digest::is_digest_of;
use crate::audit::read_record::record_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::wire;

pub(crate) async fn read(
    core: &Core,
    call: &AdminCall,
    message: pb::ReadRecordingRequest,
) -> Result<pb::ReadRecordingResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let id = CallId::parse_hex(&message.call).ok_or_else(|| {
        AdminError::invalid("call", "is not the id of a call, which has 32 hexadecimal digits")
    })?;
    read_call(core, (call, call.deadline), &view, &tenant, (id, message.admission_index)).await
}

/// Reads the recordings of a call for a caller who was authorized to, and records the read. `admission_index` is 0 if it
/// is not known.
pub(crate) async fn read_call(
    core: &Core,
    (call, deadline): (&AdminCall, Instant),
    view: &View,
    tenant: &TenantId,
    (id, admission_index): (CallId, u64),
) -> Result<pb::ReadRecordingResponse, AdminError> {
    record_read(core, call, AuditReadKind::Recording, (tenant.clone(), false), id.to_string(), 0)?;

    let search = CallSearch { core, tenant, call: id, head: view.state.chain.index.0, deadline };
    let admission = search.admission(admission_index).await?;
    let records_result = admission.event.detail(CallPart::Result.detail()).is_some();
    let completion = if records_result { search.completion(&admission).await? } else { None };
    let actor = &admission.event.actor;
    let caller = (wire::id("actor", &actor.tenant)?, wire::id("actor", &actor.id)?);
    let recorded = RecordedCall { core, state: &view.state, id, caller, admission: &admission };
    let (arguments, result) = tokio::join!(
        recorded.content(CallPart::Arguments, Some(&admission)),
        recorded.content(CallPart::Result, completion.as_ref()),
    );
    Ok(pb::ReadRecordingResponse {
        read: core.read_info(view),
        call: id.to_string(),
        item: admission.event.resource.id.clone(),
        principal: actor.id.clone(),
        principal_tenant: actor.tenant.clone(),
        admitted_at_ms: admission.event.log_time.0,
        arguments: Some(arguments),
        result: Some(result),
    })
}

struct RecordedCall<'a> {
    core: &'a Core,
    state: &'a State,
    id: CallId,
    caller: (TenantId, PrincipalId),
    admission: &'a IndexedEvent,
}

impl RecordedCall<'_> {
    /// `digested` is the event with the part's digest, if the trail has it.
    async fn content(&self, part: CallPart, digested: Option<&IndexedEvent>) -> pb::RecordedContent {
        let Some(planned_ms) =
            self.admission.event.detail(part.detail()).and_then(|at| at.parse::<u64>().ok())
        else {
            return Absence::NotRecorded.describe();
        };
        let expires_at_ms = planned_ms.saturating_sub(self.admission.ahead_ms);
        let (what, name) = match part {
            CallPart::Arguments => (Digested::Arguments, "argument_digest"),
            CallPart::Result => (Digested::Result, "result_digest"),
        };
        let digest = digested.and_then(|one| one.event.detail(name));
        let is_withheld = digested.is_some_and(|one| one.event.outcome == EventOutcome::Denied);
        let is_empty = digest.and_then(Digest::parse_hex) == Some(Digest::default());
        // A stream can be withheld after its start has left. Only that start is stored.
        let can_stream = self.admission.event.resource.kind == "model";
        let has_start =
            digested.is_some_and(|one| one.event.detail(&format!("taken_out {REST_OF_STREAM}")).is_some());
        let found = if part == CallPart::Result && (is_empty || (is_withheld && !can_stream)) {
            Err(Absence::NoResult)
        } else {
            self.decrypt(part, TimestampMs(expires_at_ms)).await
        };
        let content = match found {
            Ok(recorded) => self.prove(&recorded, what, digest).describe(recorded.text, recorded.bytes),
            Err(Absence::Missing) if digested.is_none() => Absence::Pending.describe(),
            Err(Absence::Missing) if part == CallPart::Result && is_withheld && !has_start => {
                Absence::NoResult.describe()
            }
            Err(absence) => absence.describe(),
        };
        pb::RecordedContent { expires_at_ms, audit_index: digested.map_or(0, |one| one.index), ..content }
    }

    async fn decrypt(&self, part: CallPart, expires_at: TimestampMs) -> Result<RecordedText, Absence> {
        let (ports, state, admission) = (&self.core.ports, self.state, &self.admission.event);
        if state.subjects.get(&self.caller).is_some_and(|subject| subject.erased.is_some()) {
            return Err(Absence::Erased);
        }
        // Files are deleted later, and not at the same time on all nodes.
        if !state.keeps_recording(&self.caller, expires_at) {
            return Err(Absence::Expired);
        }
        // An operator's key is not bound to the region of the tenant whose tool was called.
        if ports.personal.serves(state, &admission.tenant).is_err() {
            let tenant = state.tenants.get(&admission.tenant);
            return Err(Absence::Sealed(tenant.map(|tenant| tenant.value.data_region.clone())));
        }
        let slot = match ports.recordings.find(self.id, admission.observed_at, part).await {
            RecordingSearch::Found(slot) => slot,
            // The legal hold began after it was deleted.
            RecordingSearch::Missing if state.log_time >= expires_at => return Err(Absence::Expired),
            RecordingSearch::Missing => return Err(Absence::Missing),
            RecordingSearch::Incomplete => return Err(Absence::Unavailable),
        };
        match ports.personal.open(state, SlotPart::Secrets, &slot) {
            Opened::Open { fields, .. } => {
                RecordedText::from_fields(self.id, part, fields).ok_or(Absence::Missing)
            }
            Opened::Erased => Err(Absence::Erased),
            Opened::Elsewhere(region) => Err(Absence::Sealed(Some(region))),
            Opened::Sealed => Err(Absence::Sealed(None)),
        }
    }

    fn prove(&self, recorded: &RecordedText, what: Digested, digest: Option<&str>) -> Proof {
        if recorded.is_truncated() {
            return Proof::Truncated;
        }
        let plain = Sha3::digest(&recorded.text);
        match digest.map(|digest| is_digest_of(self.core, self.state, &self.caller, (what, plain), digest)) {
            Some(true) => Proof::Verified,
            Some(false) | None if recorded.is_masked => Proof::Masked,
            Some(false) => Proof::Differs,
            None => Proof::Unverified,
        }
    }
}
