//! Checks arguments or a result against the digest that the audit trail has of them.

use only1mcp_domain::State;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::audit::{AuditEvent, DigestKey, Digested};
use only1mcp_domain::ids::{Digest, PrincipalId, TenantId};
use only1mcp_proto::admin as pb;

use super::read_record::record_trail_read;
use super::{Trail, scan};
use crate::audit_event::decode_event;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

const DIGESTS_MAX: usize = 16;

pub(crate) async fn check(
    core: &Core,
    call: &AdminCall,
    message: pb::CheckDigestRequest,
) -> Result<pb::CheckDigestResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let state = core.read(call, None, &tenant).await?.state;
    let digests: Option<Vec<Digest>> =
        message.digests.iter().map(|bytes| bytes.as_ref().try_into().ok().map(Digest)).collect();
    let digests = digests.filter(|digests| digests.len() <= DIGESTS_MAX);
    let digests = digests.ok_or_else(|| {
        AdminError::invalid("digests", format!("must be at most {DIGESTS_MAX} digests of 32 bytes each"))
    })?;
    let read = async |field: &str, index: u64, detail: &str| {
        let events = if (1..=state.chain.index.0).contains(&index) {
            scan(core, index, index, false).await?
        } else {
            Vec::new()
        };
        // Another tenant's event is reported like one without a digest. INVARIANT: P7
        let event = events.first().and_then(decode_event).filter(|event| event.tenant == tenant);
        let recorded = event.as_ref().and_then(|event| event.detail(detail)).map(str::to_owned);
        let found: Option<(AuditEvent, String)> = event.zip(recorded);
        found.ok_or_else(|| {
            AdminError::invalid(field, format!("is not an event of this tenant with the detail {detail}"))
        })
    };
    let (admission, mut recorded) =
        read("admission_index", message.admission_index, "argument_digest").await?;
    let mut what = Digested::Arguments;
    if message.completion_index != 0 {
        let completion;
        (completion, recorded) = read("completion_index", message.completion_index, "result_digest").await?;
        if completion.call != admission.call {
            return Err(AdminError::invalid("completion_index", "belongs to another call"));
        }
        what = Digested::Result;
    }
    let asked = format!("digest check of index {}", message.admission_index.max(message.completion_index));
    record_trail_read(
        core,
        call,
        AuditReadKind::Query,
        &Trail::Of(tenant.clone()),
        asked,
        digests.len() as u64,
    )?;

    let caller: (TenantId, PrincipalId) =
        (wire::id("actor", &admission.actor.tenant)?, wire::id("actor", &admission.actor.id)?);
    let personal = core.ports.personal.digest_key(&state, &caller.0, &caller.1);
    let key_unavailable = match state.subjects.get(&caller).filter(|_| personal.is_none()) {
        Some(subject) if subject.erased.is_some() => "erased",
        Some(subject) if subject.key.is_some() => "not on this node",
        Some(_) | None => "",
    };
    let matches = |plain: &Digest| is_digest_of(core, &state, &caller, (what, *plain), &recorded);
    let position = digests.iter().position(matches).and_then(|position| u32::try_from(position).ok());
    Ok(pb::CheckDigestResponse {
        position,
        key_unavailable: if position.is_none() { key_unavailable } else { "" }.to_owned(),
    })
}

/// Whether `recorded`, a detail of an event of `caller`, is the digest of the value whose SHA3-256 is `plain`.
pub(crate) fn is_digest_of(
    core: &Core,
    state: &State,
    (tenant, principal): &(TenantId, PrincipalId),
    (what, plain): (Digested, Digest),
    recorded: &str,
) -> bool {
    let personal = core.ports.personal.digest_key(state, tenant, principal);
    let keys = personal.into_iter().chain(DigestKey::of_cluster(state, tenant, principal));
    // Events of old releases have the plain digest.
    keys.map(|key| key.keyed(what, plain)).chain([plain]).any(|digest| digest.to_string() == recorded)
}
