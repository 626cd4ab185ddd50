//! Tests an identity provider, and returns the schema of record files.

use only1mcp_proto::admin as pb;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

pub(crate) async fn try_provider(
    core: &Core,
    call: &AdminCall,
    message: pb::TryProviderRequest,
) -> Result<pb::TryProviderResponse, AdminError> {
    let key = (call.tenant(&message.tenant)?, wire::id("provider", &message.provider)?);
    let view = core.read(call, None, &key.0).await?;
    core.ports.secrets.settle().await;
    let provider = core
        .ports
        .secrets
        .with_values(&view.state)
        .plain
        .providers
        .get(&key)
        .map(|record| record.value.clone());
    let provider = provider.ok_or_else(|| AdminError::not_found_in("provider", (&key.0, &key.1)))?;
    let only1mcp_identity::Diagnosis { problems, warnings } = core.ports.host.try_provider(provider).await;
    Ok(pb::TryProviderResponse { problems, warnings })
}

pub(crate) async fn get_schema(
    core: &Core,
    call: &AdminCall,
    _: pb::GetSchemaRequest,
) -> Result<pb::GetSchemaResponse, AdminError> {
    core.authorize(call, &core.ports.cluster.view(), &call.identity.tenant)?;
    Ok(pb::GetSchemaResponse { json_schema: only1mcp_files::schema() })
}
