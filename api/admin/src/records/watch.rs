//! Streams the records of a tenant that change, by comparing each applied state with the one before.

use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::AnyRecord;
use only1mcp_proto::admin as pb;
use tokio::sync::mpsc;
use tonic::Status;

use super::access::needed_to_read;
use super::apply::{check_kind, name_message};
use super::read::known;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::ResponseStream;

pub(crate) async fn watch(
    core: Arc<Core>,
    call: AdminCall,
    mut message: pb::WatchRecordsRequest,
) -> Result<ResponseStream<pb::WatchRecordsResponse>, AdminError> {
    message.kinds.iter().try_for_each(|kind| check_kind(kind))?;
    message.kinds.sort_unstable();
    message.kinds.dedup();
    let tenant = call.tenant(&message.tenant)?;
    let view = core.view(&call, None).await?;
    core.authorize(&call, &view, &tenant)?;
    for kind in &message.kinds {
        core.authorize_need(&call, &view, &tenant, &needed_to_read(kind))?;
    }
    let may_read = |kind: &&str| core.may(&call, &view, &tenant, &needed_to_read(kind));
    if message.kinds.is_empty() && !AnyRecord::kinds().iter().any(may_read) {
        core.authorize_need(&call, &view, &tenant, &needed_to_read("tenant"))?;
    }
    let permit = core.watches.clone().try_acquire_owned().map_err(|_| AdminError::Overloaded)?;
    Ok(crate::watch::stream(permit, |sender| async move {
        follow(&core, &call, &tenant, &message.kinds, &sender).await
    }))
}

async fn follow(
    core: &Core,
    call: &AdminCall,
    tenant: &TenantId,
    kinds: &[String],
    sender: &mpsc::Sender<Result<pb::WatchRecordsResponse, Status>>,
) -> Result<(), AdminError> {
    let mut applied = core.ports.cluster.applied();
    let mut seen = core.ports.cluster.view().state;
    // The first message identifies the state from which changes are sent.
    let mut message = pb::WatchRecordsResponse { log_index: seen.last_applied, ..Default::default() };
    let mut is_first = true;
    loop {
        let is_empty = message.changed.is_empty() && message.deleted.is_empty();
        if (is_first || !is_empty) && sender.send(Ok(std::mem::take(&mut message))).await.is_err() {
            return Ok(());
        }
        is_first = false;
        if applied.changed().await.is_err() {
            return Err(AdminError::Stopped);
        }
        applied.borrow_and_update();
        let view = core.ports.cluster.view();
        core.authorize(call, &view, tenant)?;
        message.log_index = view.state.last_applied;
        for (name, record) in view.state.records_changed_since(&seen) {
            let wanted = name.tenant == *tenant && (kinds.is_empty() || kinds.contains(&name.kind));
            if !wanted || !core.may(call, &view, tenant, &needed_to_read(&name.kind)) {
                continue;
            }
            match record {
                Some(record) => {
                    message.changed.push(known(core, call, &view, &view.state, &name, &record));
                }
                None => message.deleted.push(name_message(&name)),
            }
        }
        seen = view.state;
    }
}
