//! Notifies a person by email of an administrator's action on their account.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::Sender;
use only1mcp_domain::secret_reference::HasSecrets as _;
use tokio::time::{Instant, timeout};

use crate::call::AdminCall;
use crate::core::Core;
use crate::ports::Email;
use crate::subjects::open_principal;

/// Returns why no mail went out; empty if one did.
pub(super) async fn notify(
    core: &Core,
    call: &AdminCall,
    person: (TenantId, PrincipalId),
    subject: &str,
    text: String,
) -> String {
    let state = core.ports.cluster.view().state;
    let resolved = core.ports.secrets.with_values(&core.ports.cluster.view().state);
    let Some(sender) = resolved.sender(&person.0, Sender::MAIL).cloned() else {
        return "the tenant has no sender `mail`".to_owned();
    };
    let to = state.principals.get(&person).map(|record| open_principal(core, &state, &record.value).email);
    let Some(to) = to.filter(|to| !to.is_empty()) else {
        return "this node has no email address for the person".to_owned();
    };
    let subject = format!("{subject} (MCP gateway, {})", person.0);
    let host = core.ports.host.clone();
    // The notification is sent even if the caller disconnects, and a slow mail server does not fail the request.
    let sending = tokio::spawn(async move {
        sender.ensure_resolved()?;
        host.send_mail(sender, Email { to, subject, text }).await
    });
    match timeout(call.deadline.saturating_duration_since(Instant::now()) / 2, sending).await {
        Ok(Ok(sent)) => sent.err().unwrap_or_default(),
        _ => "the mail server has not answered yet".to_owned(),
    }
}
