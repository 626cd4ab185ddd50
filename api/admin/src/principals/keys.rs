//! API keys: create, rotate and list. A key's secret is returned once, when it is made, and is never stored.

use imbl::OrdMap;
use only1mcp_apply::successor_expiry_max;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, Glob, KeyTerms, TokenRule};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::secret;
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use std::ops::Bound;

use super::key_order::{KeyOrder, is_found};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::order_by::{OrderBy, scan};
use crate::page::Listing;
use crate::ports::View;
use crate::search::Search;
use crate::wire;
use crate::write::{Draft, derive_secret_id};

/// The longest time for which a rotated key stays valid.
const OVERLAP_MS_MAX: u64 = 30 * 24 * 3_600_000;
/// What [`status`] returns.
const STATUSES: [&str; 5] = ["active", "rotating", "waiting", "expired", "revoked"];

/// A new key, as its creator sees it once.
struct NewKey {
    id: ApiKeyId,
    text: String,
    expires_at: Option<TimestampMs>,
}

/// Generates a key and returns its id, text and hash.
pub(crate) fn generate_key(
    draft: &Draft,
    view: &View,
    bytes: &[u8; 32],
) -> Result<(ApiKeyId, String, only1mcp_domain::ids::Digest), AdminError> {
    let cluster = view.state.cluster.as_ref().ok_or(Rejection::NotFormed {})?;
    let id = secret::key_id(derive_secret_id(draft.command_id));
    let text = secret::format_key(&id, bytes);
    let (_, secret_text) =
        secret::parse_key(&text).ok_or(AdminError::Internal { detail: "a generated key is invalid" })?;
    let mac = secret::mac(&cluster.key_hash_key, secret_text);
    Ok((id, text, mac))
}

pub(crate) async fn create(
    core: &Core,
    call: &AdminCall,
    message: pb::CreateKeyRequest,
) -> Result<pb::CreateKeyResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let principal = wire::id("principal", &message.principal)?;
    let projects = wire::ids("projects", &message.projects)?;
    let tools = message.tools.iter().map(Glob::new).collect::<Result<_, _>>();
    let tools = tools.map_err(|error| AdminError::invalid("tools", error))?;
    if message.label.len() > limits::LABEL_BYTES_MAX {
        return Err(AdminError::invalid("label", format!("at most {} bytes", limits::LABEL_BYTES_MAX)));
    }
    let token = message.token.clone().map(TokenRule::try_from).transpose();
    let token = token.map_err(|error| AdminError::invalid("token", error))?.map(Box::new);
    if let Some(rule) = token.as_ref().filter(|rule| !rule.jwks.is_empty()) {
        only1mcp_identity::check_given_keys(&rule.jwks)
            .map_err(|why| AdminError::invalid("token.jwks", why))?;
    }
    let bytes = core.random::<32>();
    let (mut new_key, warning) = (None, disabled_warning(core, &tenant, &principal));
    let owner = principal.clone();
    let write = core.write(call, &message, tenant.clone(), |draft, view| {
        let (id, text, mac) = generate_key(draft, view, &bytes)?;
        // A key that tokens prove has no secret, so nobody learns what its hash was made from.
        let text = if token.is_none() { text } else { String::new() };
        let after = |ms: u64| (ms != 0).then(|| draft.now.plus_ms(ms));
        let renewable_until = after(message.renewable_for_ms);
        let expires_at = after(message.ttl_ms).into_iter().chain(renewable_until).min();
        new_key = Some(NewKey { id: id.clone(), text, expires_at });
        Ok(Command::Record(RecordCommand::CreateApiKey(ApiKey {
            label: message.label.clone(),
            expires_at,
            projects,
            tools,
            token,
            terms: KeyTerms { renewable_until, ..KeyTerms::default() }.boxed(),
            ..ApiKey::new(id, tenant.clone(), principal, mac, draft.now)
        })))
    });
    let mut result = write.await?;
    let warning = warning.or_else(|| login_warning(&core.ports.cluster.view(), &tenant, &owner));
    result.iter_mut().for_each(|result| result.warnings.extend(warning.clone()));
    let NewKey { id, text, expires_at } =
        new_key.ok_or(AdminError::Internal { detail: "a write succeeded without building a command" })?;
    Ok(pb::CreateKeyResponse {
        result,
        key_id: id.to_string(),
        key: text,
        expires_at_ms: expires_at.map(|at| at.0),
    })
}

/// Returns a warning if the owner's keys depend on their next login.
pub(crate) fn login_warning(view: &View, tenant: &TenantId, owner: &PrincipalId) -> Option<String> {
    let deadline = view.state.login_deadline(tenant, owner)?;
    Some(if deadline > view.now {
        let time = only1mcp_text::time::time_text(deadline.0);
        format!(
            "{owner} must log in by {time}, or their keys lose the identity provider's roles until they do"
        )
    } else {
        format!("{owner} must log in again, because the identity provider has not confirmed them")
    })
}

/// Returns why a new key or invitation would not work now.
pub(super) fn disabled_warning(core: &Core, tenant: &TenantId, owner: &PrincipalId) -> Option<String> {
    let state = core.ports.cluster.view().state;
    if !state.is_active(tenant)? {
        return Some(format!("tenant {tenant} is suspended, so this does not work now"));
    }
    let is_enabled = state.principals.get(&(tenant.clone(), owner.clone()))?.value.enabled;
    (!is_enabled).then(|| format!("{owner} is disabled, so this does not work now"))
}

pub(crate) async fn rotate(
    core: &Core,
    call: &AdminCall,
    message: pb::RotateKeyRequest,
) -> Result<pb::RotateKeyResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let old_id: ApiKeyId = wire::id("key_id", secret::without_secret(&message.key_id))?;
    if message.overlap_ms > OVERLAP_MS_MAX {
        return Err(AdminError::invalid("overlap_ms", format!("at most {OVERLAP_MS_MAX}")));
    }
    let bytes = core.random::<32>();
    let mut new_key = None;
    let write = core.write(call, &message, tenant.clone(), |draft, view| {
        let old = find_key(view, &tenant, &old_id)?;
        let (id, text, mac) = generate_key(draft, view, &bytes)?;
        let lifetime_ms = match message.ttl_ms {
            0 => old.lifetime_ms(),
            ttl_ms => Some(ttl_ms),
        };
        // Reduced and not refused, so that a service that always asks for more keeps its access.
        let expiry_max =
            successor_expiry_max(&view.state, &core.actor_in_context(call, view), old, draft.now);
        let final_date = (message.renewable_for_ms != 0).then(|| draft.now.plus_ms(message.renewable_for_ms));
        let ends =
            lifetime_ms.map(|ms| draft.now.plus_ms(ms)).into_iter().chain(expiry_max).chain(final_date);
        let (expires_at, mut terms) = (ends.min(), old.terms.as_deref().cloned().unwrap_or_default());
        if final_date.is_some() {
            wire::check_level("renewable_for_ms", limits::FEATURE_LEVEL_DEFAULTS, view)?;
            terms.renewable_until = final_date;
        }
        let overlap_until = draft.now.plus_ms(message.overlap_ms);
        let new = ApiKey {
            id: id.clone(),
            mac,
            created_at: draft.now,
            expires_at,
            revoked_at: None,
            last_used_at: None,
            rotated_from: Some(old_id.clone()),
            terms: terms.boxed(),
            ..old.clone()
        };
        let old_ends = old.expires_at.into_iter().chain(old.revoked_at).fold(overlap_until, Ord::min);
        new_key = Some((NewKey { id, text, expires_at }, old_ends));
        Ok(Command::RotateApiKey { old: old_id, new, overlap_until })
    });
    let result = write.await?;
    let (NewKey { id, text, expires_at }, old_valid_until) =
        new_key.ok_or(AdminError::Internal { detail: "a write succeeded without building a command" })?;
    Ok(pb::RotateKeyResponse {
        result,
        key_id: id.to_string(),
        key: text,
        old_valid_until_ms: old_valid_until.0,
        expires_at_ms: expires_at.map(|at| at.0),
    })
}

/// Finds a key of `tenant`.
/// Errors: the same for another tenant's key as for one that does not exist (P7).
pub(crate) fn find_key<'a>(
    view: &'a View,
    tenant: &TenantId,
    id: &ApiKeyId,
) -> Result<&'a ApiKey, AdminError> {
    let found = view.state.api_keys.get(id).map(|record| &record.value);
    found.filter(|key| key.tenant == *tenant).ok_or_else(|| AdminError::not_found_in("api_key", (tenant, id)))
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListKeysRequest,
) -> Result<pb::ListKeysResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    if message.statuses.len() > limits::LIST_MAX {
        return Err(AdminError::invalid("statuses", format!("at most {}", limits::LIST_MAX)));
    }
    if let Some(unknown) = message.statuses.iter().find(|status| !STATUSES.contains(&status.as_str())) {
        return Err(AdminError::invalid(
            "statuses",
            format!("{unknown:?} is not one of {}", STATUSES.join(", ")),
        ));
    }
    let key_id = secret::without_secret(&message.key_id);
    let narrowed =
        format!("{:?} {:?} {key_id} {}", message.statuses, message.logins, message.expires_before_ms);
    let mut filters = vec![tenant.as_str(), &message.principal];
    // Nodes of 0.36 must compute the same digest.
    if !message.statuses.is_empty()
        || message.logins.is_some()
        || !key_id.is_empty()
        || message.expires_before_ms > 0
    {
        filters.push(&narrowed);
    }
    filters.extend(message.runs.then_some("runs"));
    let words = secret::without_secret(&message.search);
    let (search, order) = (Search::parse(words)?, OrderBy::parse(&message.order_by, &KeyOrder::ALL)?);
    if order.is_some() || !search.is_empty() {
        filters.extend([words, message.order_by.as_str()]);
    }
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &filters)?;
    let now = list.view.now;
    let matches = |record: &Versioned<ApiKey>| {
        let key = &record.value;
        key.tenant == tenant
            && (key.run().is_some() == message.runs || !key_id.is_empty())
            && (message.principal.is_empty() || key.principal.as_str() == message.principal)
            && (message.expires_before_ms == 0
                || key.expires_at.is_some_and(|at| at.0 < message.expires_before_ms))
            && message.logins.is_none_or(|logins| logins == key.login.is_some())
            && (message.statuses.is_empty() || message.statuses.iter().any(|name| name == status(key, now)))
            && is_found(core, &list.view, key, &search)
    };
    let keys =
        candidates(&list.view.state, &tenant, if message.runs { "" } else { &message.principal }, key_id);
    let (rows, next_page_token, total) = if let Some(order) = order {
        let all: Vec<&Versioned<ApiKey>> = keys.values().collect();
        let found = scan(all, |record| {
            matches(record).then(|| (order.field.value(core, &list.view, &record.value), record))
        })
        .await;
        list.take_ordered(&core.pins, order, found)
    } else {
        let start = match &list.after {
            None => Bound::Unbounded,
            Some(after) => Bound::Excluded(wire::id("page_token", after)?),
        };
        let (rows, token) = list.take(&core.pins, &keys, start, |_| true, matches, ToString::to_string);
        (rows, token, None)
    };
    let is_disabled = |key: &ApiKey| {
        let owner = list.view.state.principals.get(&(key.tenant.clone(), key.principal.clone()));
        owner.is_some_and(|owner| !owner.value.enabled)
    };
    let records = rows.into_iter().map(|record| pb::KeyRecord {
        key: Some((&crate::subjects::open_key(core, &list.view.state, &record.value)).into()),
        revision: record.revision,
        status: status(&record.value, now).to_owned(),
        principal_disabled: is_disabled(&record.value),
    });
    Ok(pb::ListKeysResponse {
        records: records.collect(),
        next_page_token,
        total,
        read: core.read_info(&list.view),
    })
}

/// Returns the keys that a list has to look at: the one that it names, those of its principal, or all.
fn candidates(
    state: &State,
    tenant: &TenantId,
    principal: &str,
    key_id: &str,
) -> OrdMap<ApiKeyId, Versioned<ApiKey>> {
    let ids: Vec<ApiKeyId> = match (key_id, PrincipalId::new(principal)) {
        ("", _) if principal.is_empty() => return state.api_keys.clone(),
        ("", Ok(principal)) => state.lookup.keys_of(tenant, &principal).cloned().collect(),
        _ => ApiKeyId::new(key_id).into_iter().collect(),
    };
    ids.into_iter().filter_map(|id| Some((id.clone(), state.api_keys.get(&id)?.clone()))).collect()
}

pub(crate) fn status(key: &ApiKey, now: TimestampMs) -> &'static str {
    // The cluster itself revokes logins, runs and run-as keys that have expired.
    let ran_out = |at| {
        (key.login.is_some() || key.run_as.is_some() || key.run().is_some())
            && key.expires_at.is_some_and(|end| end <= at)
    };
    match key.revoked_at {
        Some(at) if ran_out(at) => "expired",
        Some(at) if at <= now => "revoked",
        _ if key.expires_at.is_some_and(|at| at <= now) => "expired",
        Some(_) => "rotating",
        None if key.login.as_ref().is_some_and(|login| login.waits) => "waiting",
        None => "active",
    }
}
