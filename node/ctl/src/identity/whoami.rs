//! `ctl whoami`.

use only1mcp_proto::admin as pb;
use serde_json::json;

use crate::client::session::Session;

pub(crate) async fn run(session: &Session) -> anyhow::Result<()> {
    let answer = session.call_once(pb::WhoAmIRequest::default()).await?;
    crate::output::warn(&answer.warnings);
    session.printer.record(&json!({
        "tenant": answer.tenant,
        "principal": answer.principal,
        "display_name": answer.display_name,
        "via": answer.via,
        "key": answer.key_id,
        "ends_at": answer.ends_at_ms.map(crate::parse::time_text),
        "roles": answer.roles,
        "administrative_permissions": answer.permissions,
    }))
}
