//! One-time tokens that let a node join.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::JoinToken;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::secret;
use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::write::derive_secret_id;

const TTL_MS_DEFAULT: u64 = 3_600_000;
const TTL_MS_MAX: u64 = 7 * 24 * 3_600_000;

pub(crate) async fn create(
    core: &Core,
    call: &AdminCall,
    message: pb::CreateJoinTokenRequest,
) -> Result<pb::CreateJoinTokenResponse, AdminError> {
    let ttl_ms = if message.ttl_ms == 0 { TTL_MS_DEFAULT } else { message.ttl_ms };
    if ttl_ms > TTL_MS_MAX {
        return Err(AdminError::invalid("ttl_ms", format!("at most {TTL_MS_MAX}")));
    }
    let bytes = core.random::<32>();
    let mut created = None;
    let write = core.write(call, &message, TenantId::system(), |draft, view| {
        let cluster = view.state.cluster.as_ref().ok_or(Rejection::NotFormed {})?;
        let id = secret::token_id(derive_secret_id(draft.command_id));
        let text = secret::format_token(&id, &bytes);
        let (_, secret_text) = secret::parse_token(&text)
            .ok_or(AdminError::Internal { detail: "a generated join token is invalid" })?;
        let mac = secret::mac(&cluster.key_hash_key, secret_text);
        let token = JoinToken { id, mac, created_at: draft.now, expires_at: draft.now.plus_ms(ttl_ms) };
        created = Some((token.id.to_string(), text, token.expires_at.0));
        Ok(Command::CreateJoinToken(token))
    });
    let result = write.await?;
    let (token_id, token, expires_at_ms) =
        created.ok_or(AdminError::Internal { detail: "a write succeeded without building a command" })?;
    Ok(pb::CreateJoinTokenResponse { result, token_id, token, expires_at_ms })
}
