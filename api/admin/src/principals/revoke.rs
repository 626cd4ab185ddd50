//! Revokes a key, and reports or ends the credentials that it has produced.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::ApiKeyId;
use only1mcp_domain::model::ApiKey;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{limits, secret};
use only1mcp_proto::admin as pb;

use super::keys::find_key;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::wire;

/// How many keys or people a message names.
const EXAMPLES_MAX: usize = 10;

pub(crate) async fn revoke(
    core: &Core,
    call: &AdminCall,
    message: pb::RevokeKeyRequest,
) -> Result<pb::RevokeKeyResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let key: ApiKeyId = wire::id("key_id", secret::without_secret(&message.key_id))?;
    if message.since_ms.is_some() && !message.leaked {
        return Err(AdminError::invalid("since_ms", "applies only to a leaked key"));
    }
    let (mut produced_keys, mut invited_people, mut spared_keys) = (Vec::new(), Vec::new(), Vec::new());
    let mut ended_successors = Vec::new();
    let write = core.write(call, &message, tenant.clone(), |draft, view| {
        // Whoever holds a token for calls must not end its owner's keys and logins.
        if call.is_public && (message.leaked || view.state.run(&key).is_none()) {
            return Err(AdminError::AdminPortOnly);
        }
        let since = TimestampMs(message.since_ms.unwrap_or_default());
        let spared = call.identity.key.as_ref().filter(|used| message.leaked && **used != key);
        let products = view.state.products(&key, since, spared);
        let is_deleted = message.leaked
            && !view.state.api_keys.contains_key(&key)
            && products.owners().iter().any(|(of, _)| *of == tenant);
        let owner = (!is_deleted).then(|| find_key(view, &tenant, &key)).transpose()?.map(|old| &old.principal);
        // Self-service keys end with their parent in any case.
        let is_child = |made: &ApiKey| made.self_service.as_ref().is_some_and(|own| own.parent.as_ref() == Some(&key));
        let keys = products.keys.iter().filter(|made| message.leaked || !is_child(made));
        produced_keys.extend(keys.map(|made| made.id.to_string()));
        invited_people.extend(products.accounts.iter().chain(&products.invited).map(|one| one.id.to_string()));
        if !message.leaked {
            let old = find_key(view, &tenant, &key)?;
            let command = revocation(call, view, old, message.end_successors)?;
            if matches!(command, Command::RevokeWithSuccessors { .. }) {
                ended_successors.extend(view.state.successors(old).map(|one| one.id.to_string()));
                produced_keys.retain(|id| !ended_successors.contains(id));
            }
            return Ok(command);
        }
        if since > draft.now {
            return Err(AdminError::invalid("since_ms", "is in the future"));
        }
        let others = products.owners().into_iter().filter(|(of, id)| (of, Some(id)) != (&tenant, owner));
        let others: Vec<String> = others.map(|(_, id)| id.to_string()).collect();
        if message.since_ms.is_none() && !others.is_empty() {
            let problem = format!(
                "nothing was revoked, because the credentials that this key issued to {} would end too. Say since when \
                 it may have been leaked (--since), or give a time before it was created to end them all",
                examples(&others)
            );
            return Err(AdminError::invalid("since_ms", problem));
        }
        let all = view.state.products(&key, TimestampMs(0), None).keys;
        spared_keys.extend(all.iter().map(|made| made.id.to_string()).filter(|id| !produced_keys.contains(id)));
        Ok(Command::RevokeLeakedKey { tenant, key, since })
    });
    let mut result = write.await?;
    let lists = [
        ("it has produced keys that stay valid:", &produced_keys),
        ("the passwords and invitations that it issued stay valid:", &invited_people),
    ];
    for (what, ids) in lists.into_iter().filter(|(_, ids)| !message.leaked && !ids.is_empty()) {
        let warning = format!("{what} {}. If it has leaked, revoke it again with --leaked", examples(ids));
        result.iter_mut().for_each(|result| result.warnings.push(warning.clone()));
    }
    if let Some(result) = result.as_mut().filter(|_| !spared_keys.is_empty()) {
        let spared = examples(&spared_keys);
        result
            .warnings
            .push(format!("these keys from it stay valid, because they are older or yours: {spared}"));
    }
    if let Some(result) = result.as_mut().filter(|_| message.leaked && !invited_people.is_empty()) {
        let people = examples(&invited_people);
        result.warnings.push(format!(
            "before you invite them again, check that the email addresses are unchanged: {people}"
        ));
    }
    Ok(pb::RevokeKeyResponse { result, produced_keys, invited_people, ended_successors })
}

/// Returns the command that revokes a key. Whoever has rotated it, or uses its successor, has chosen to keep that. A valid
/// key does not escape its revocation by rotating itself.
/// Errors: otherwise, if it has successors and `end_successors` is missing. INVARIANT: P12
pub(crate) fn revocation(
    call: &AdminCall,
    view: &View,
    old: &ApiKey,
    end_successors: Option<bool>,
) -> Result<Command, AdminError> {
    let (state, caller) = (&*view.state, &call.identity);
    let successors: Vec<String> = state.successors(old).map(|one| one.id.to_string()).collect();
    let is_callers = |id: &ApiKeyId| {
        state.api_keys.get(id).is_some_and(|key| {
            (&key.value.tenant, &key.value.principal) == (&caller.tenant, &caller.principal)
        })
    };
    let next = state.keys_of(&old.tenant, &old.principal);
    let next = next.filter(|next| next.rotated_from.as_ref() == Some(&old.id));
    let rotated_by: Vec<_> = next.filter_map(|next| next.terms.as_ref()?.rotated_by.as_ref()).collect();
    // The old key may be what somebody else holds.
    let has_rotated =
        rotated_by.iter().any(|by| caller.key.as_ref() == Some(*by) || (**by != old.id && is_callers(by)));
    let uses_one = caller.key.as_ref().is_some_and(|used| successors.contains(&used.to_string()));
    let (tenant, key) = (old.tenant.clone(), old.id.clone());
    let ends = match end_successors {
        // This also ends a successor that is being made right now.
        None | Some(true) if successors.is_empty() => {
            old.has_secret()
                && old.self_service.is_none()
                && state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS
        }
        Some(ends) => ends,
        None if has_rotated || uses_one => false,
        None if rotated_by.contains(&&old.id) && old.check(view.now).is_ok() => true,
        None => {
            let problem = format!(
                "nothing was revoked, because the key was rotated. Say whether its successors end too \
                 (--with-successors) or stay valid (--keep-successors): {}",
                examples(&successors)
            );
            return Err(AdminError::invalid("end_successors", problem));
        }
    };
    if !ends {
        return Ok(Command::RevokeApiKey { tenant, key });
    }
    wire::check_level("end_successors", limits::FEATURE_LEVEL_DEFAULTS, view)?;
    Ok(Command::RevokeWithSuccessors { tenant, key })
}

fn examples(ids: &[String]) -> String {
    let (shown, rest) = ids.split_at(ids.len().min(EXAMPLES_MAX));
    if rest.is_empty() { shown.join(", ") } else { format!("{} and {} more", shown.join(", "), rest.len()) }
}
