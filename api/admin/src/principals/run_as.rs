//! Issues a short-lived key for impersonating a person, and notifies that person.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{ApiKey, RunAs};
use only1mcp_proto::admin as pb;

use super::keys::{disabled_warning, generate_key};
use super::mail;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

pub(crate) async fn run_as(
    core: &Core,
    call: &AdminCall,
    message: pb::RunAsRequest,
) -> Result<pb::RunAsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let principal: PrincipalId = wire::id("principal", &message.principal)?;
    let (by, reason) = (&call.identity, message.reason.trim());
    let mut answer = pb::RunAsResponse::default();
    let write = core.write(call, &message, tenant.clone(), |draft, view| {
        let (id, text, mac) = generate_key(draft, view, &core.random())?;
        let expires_at = draft.now.plus_ms(message.ttl_ms);
        (answer.key_id, answer.key, answer.expires_at_ms) = (id.to_string(), text, expires_at.0);
        let run_as =
            RunAs { tenant: by.tenant.clone(), principal: by.principal.clone(), reason: reason.to_owned() };
        Ok(Command::Record(RecordCommand::CreateApiKey(ApiKey {
            label: format!("run-as by {}", by.principal),
            expires_at: Some(expires_at),
            run_as: Some(Box::new(run_as)),
            ..ApiKey::new(id, tenant.clone(), principal.clone(), mac, draft.now)
        })))
    });
    answer.result = write.await?;
    answer
        .result
        .iter_mut()
        .for_each(|result| result.warnings.extend(disabled_warning(core, &tenant, &principal)));
    let text = format!(
        "{} can act in your name for the next {} minutes.\n\nReason: {reason}\n\nThe audit trail records both of you for each such action.\n",
        by.principal,
        message.ttl_ms.div_ceil(60_000),
    );
    answer.not_mailed =
        mail::notify(core, call, (tenant, principal), "Somebody can act in your name", text).await;
    Ok(answer)
}
