//! The caller's own keys and logins. The rules for creating one are in the domain's `own_key.rs`.

use std::cmp::Reverse;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::ApiKeyId;
use only1mcp_domain::limits::{LABEL_BYTES_MAX, OWN_KEY_MS_MIN};
use only1mcp_domain::model::{ApiKey, Glob};
use only1mcp_domain::query::keys::{OwnKeyRefusal, OwnKeyTerms};
use only1mcp_domain::standing::CallerId;
use only1mcp_proto::admin as pb;

use super::scope::scoped_key;
use crate::call::{AdminCall, Identity};
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::principals::keys::{generate_key, status};
use crate::wire;

fn terms(call: &AdminCall, view: &View) -> Result<OwnKeyTerms, OwnKeyRefusal> {
    let Identity { tenant, principal, key, .. } = &call.identity;
    view.state.own_key_terms(CallerId { tenant, principal, key: key.as_ref() }, view.now)
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListOwnKeysRequest,
) -> Result<pb::ListOwnKeysResponse, AdminError> {
    if call.is_public && !message.runs {
        return Err(AdminError::AdminPortOnly);
    }
    let Identity { tenant, principal, .. } = &call.identity;
    let view = core.read(call, message.consistency, tenant).await?;
    let only = scoped_key(call, &view);
    let ids: Vec<ApiKeyId> = match message.runs {
        true => view.state.runs_of(tenant, principal).into_iter().map(|(_, id)| id).collect(),
        false => view.state.lookup.keys_of(tenant, principal).cloned().collect(),
    };
    let mut keys: Vec<_> = ids.iter().filter_map(|id| view.state.api_keys.get(id)).collect();
    let is_seen = |key: &ApiKey, only: &ApiKeyId| {
        key.id == *only
            || key.run().is_some_and(|run| run.ancestors.contains(only))
            || (key.self_service.is_some() && key.made_with().any(|id| id == only))
    };
    keys.retain(|record| only.is_none_or(|only| is_seen(&record.value, only)));
    keys.sort_by_key(|record| Reverse(record.value.created_at));
    let records = keys.into_iter().map(|record| pb::KeyRecord {
        key: Some((&crate::subjects::open_key(core, &view.state, &record.value)).into()),
        revision: record.revision,
        status: status(&record.value, view.now).to_owned(),
        principal_disabled: false,
    });
    let listed = pb::ListOwnKeysResponse {
        read: core.read_info(&view),
        records: records.collect(),
        ..Default::default()
    };
    Ok(match terms(call, &view) {
        Ok(terms) => pb::ListOwnKeysResponse {
            keys_max: terms.keys_max,
            keys_valid: u32::try_from(terms.keys_valid).unwrap_or(u32::MAX),
            ttl_ms_max: terms.expires_at_max.since_ms(view.now),
            ..listed
        },
        Err(refusal) => pb::ListOwnKeysResponse { cannot_create: refusal.code().to_owned(), ..listed },
    })
}

pub(crate) async fn create(
    core: &Core,
    call: &AdminCall,
    message: pb::CreateOwnKeyRequest,
) -> Result<pb::CreateKeyResponse, AdminError> {
    let Identity { tenant, principal, .. } = &call.identity;
    let projects = wire::ids("projects", &message.projects)?;
    let tools = message.tools.iter().map(Glob::new).collect::<Result<_, _>>();
    let tools = tools.map_err(|error| AdminError::invalid("tools", error))?;
    if message.label.len() > LABEL_BYTES_MAX {
        let problem = format!("at most {} bytes", LABEL_BYTES_MAX);
        return Err(AdminError::invalid("label", problem));
    }
    let bytes = core.random::<32>();
    let mut answer = pb::CreateKeyResponse::default();
    let write = core.write(call, &message, tenant.clone(), |draft, view| {
        // Without terms, `apply` refuses the command and records that.
        let latest =
            terms(call, view).map_or(draft.now.plus_ms(OWN_KEY_MS_MIN), |terms| terms.expires_at_max);
        let expires_at = if message.ttl_ms == 0 { latest } else { draft.now.plus_ms(message.ttl_ms) };
        let (id, text, mac) = generate_key(draft, view, &bytes)?;
        (answer.key_id, answer.key, answer.expires_at_ms) = (id.to_string(), text, Some(expires_at.0));
        Ok(Command::Record(RecordCommand::CreateApiKey(ApiKey {
            label: message.label.clone(),
            expires_at: Some(expires_at),
            projects,
            tools,
            self_service: Some(Box::default()),
            ..ApiKey::new(id, tenant.clone(), principal.clone(), mac, draft.now)
        })))
    });
    let mut result = write.await?;
    let warning = crate::principals::keys::login_warning(&core.ports.cluster.view(), tenant, principal);
    result.iter_mut().for_each(|result| result.warnings.extend(warning.clone()));
    Ok(pb::CreateKeyResponse { result, ..answer })
}
