//! Who may export whose data.

use std::sync::Arc;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::DecisionId;
use only1mcp_domain::model::Permission;
use only1mcp_domain::time::TimestampMs;
use only1mcp_privacy::export::Person;
use only1mcp_proto::admin as pb;

use super::export::Export;
use super::output::Forms;
use crate::audit::read_record::record_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::ResponseStream;
use crate::ports::{AdminRefusal, View};
use crate::{subjects, wire};

/// Messages that are buffered until the caller takes them.
const BUFFERED: usize = 4;

type Parts = ResponseStream<pb::ExportSubjectResponse>;

pub(crate) async fn export_subject(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::ExportSubjectRequest,
) -> Result<Parts, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(&call, message.consistency, &tenant).await?;
    let person = Person { tenant, id: wire::id("principal", &message.principal)?, is_own: false };
    start(core, call, view, person, Forms { json: message.json, html: message.html })
}

/// The request names nobody, so it cannot reach another's data. INVARIANT: P7
pub(crate) async fn export_own(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::ExportOwnDataRequest,
) -> Result<Parts, AdminError> {
    let person =
        Person { tenant: call.identity.tenant.clone(), id: call.identity.principal.clone(), is_own: true };
    let view = core.read(&call, message.consistency, &person.tenant).await?;
    check_is_owner(&core, &call, &view)?;
    start(core, call, view, person, Forms { json: message.json, html: message.html })
}

fn check_is_owner(core: &Core, call: &AdminCall, view: &View) -> Result<(), AdminError> {
    let Some(id) = &call.identity.key else { return Ok(()) };
    if view.state.api_keys.get(id).is_some_and(|key| view.state.is_owner(&key.value)) {
        return Ok(());
    }
    let decision = core.ports.host.record_refusal(AdminRefusal {
        decision: DecisionId(core.random_id().0),
        caller: call.caller(),
        tenant: call.identity.tenant.clone(),
        method: call.method,
        permission: Permission::GlobalRead,
        reason: Reason::KeyScope,
        revision: view.state.policy_revision,
        at: TimestampMs(core.ports.host.now_ms()),
    });
    let detail = "a key that is scoped, or that somebody else has issued or holds, cannot export its owner's data: log in to the console as that person";
    Err(AdminError::NotEntitled { code: "NOT_OWNER", detail: detail.to_owned(), decision })
}

fn start(
    core: Arc<Core>,
    call: AdminCall,
    view: View,
    person: Person,
    forms: Forms,
) -> Result<Parts, AdminError> {
    if !forms.json && !forms.html {
        return Err(AdminError::invalid("json", "or html must be set"));
    }
    let status = subjects::status::describe(&core, &view, &person.key())?;
    let places = if person.is_own { &core.own_exports } else { &core.long_reads };
    let read = places.begin()?;
    record_read(
        &core,
        &call,
        AuditReadKind::Export,
        (person.tenant.clone(), false),
        person.export_text(),
        0,
    )?;
    let export = Export { core, call, view, person };
    Ok(read.stream(BUFFERED, |sender| async move { export.send(&status, forms, &sender).await }))
}
