//! API keys and join tokens. The API shows their public part; only the log and the rows contain the hash.

use std::collections::BTreeMap;

use only1mcp_domain::model::{
    ApiKey, Glob, JoinToken, Login, Run, RunAs, RunScope, RunUsage, SelfService, TokenRule,
};
use only1mcp_domain::time::TimestampMs;

use crate::codec::error::DecodeError;
use crate::codec::fields::{boxed_message, optional_box};
use crate::codec::messages::{codecs, messages};
use crate::codec::parts::{
    Decoded, Raw as _, Text as _, optional_text, raw, required, text, text_list, write_list, write_text,
};
use crate::{log, model};

/// The form for the API, without the hash.
impl From<&ApiKey> for model::ApiKeyInfo {
    fn from(key: &ApiKey) -> Self {
        Self {
            id: key.id.to_wire(),
            tenant: key.tenant.to_wire(),
            principal: key.principal.to_wire(),
            label: key.label.clone(),
            created_at_ms: key.created_at.0,
            expires_at_ms: key.expires_at.map(|at| at.0),
            revoked_at_ms: key.revoked_at.map(|at| at.0),
            projects: write_list(&key.projects),
            tools: write_list(&key.tools),
            last_used_at_ms: key.last_used_at.map(|at| at.0),
            rotated_from: write_text(key.rotated_from.as_ref()),
            token: key.token.as_deref().map(Into::into),
            login: key.login.as_deref().map(Into::into),
            run_as: optional_box::write(&key.run_as),
            self_service: optional_box::write(&key.self_service),
            terms: boxed_message::write(&key.terms),
        }
    }
}

codecs! {
    claims[] BTreeMap<String, Glob> => BTreeMap<String, String>,
        |value| value.iter().map(|(name, pattern)| (name.clone(), pattern.to_wire())).collect(),
        |what, wire| wire.into_iter().map(|(name, pattern)| Ok((name, text(what, &pattern)?))).collect();
}

messages! {
    TokenRule <=> model::TokenRule { issuer, audience, claims: claims, jwks }
    RunAs <=> model::RunAs { tenant: text, principal: text, reason }
    SelfService <=> model::SelfService { provider: optional_text, parent: optional_text, run: boxed_message }
    Run <=> model::Run {
        ancestors: text_list, budget_pico_usd: optional_money, scopes: message_list, roles: text_list,
        second_factor, agent: optional_text, usage: message,
    }
    RunScope <=> model::RunScope { tools: text_list, models: text_list }
    RunUsage <=> model::RunUsage {
        cost_pico_usd: present_money, model_calls, tool_calls, refusals, priced_calls, settled_calls,
        unpriced_calls,
    }
}

impl From<&Login> for model::Login {
    fn from(login: &Login) -> Self {
        Self {
            provider: login.provider.to_wire(),
            client: login.client.clone(),
            second_factor: login.second_factor,
            renewals: login.renewals,
            renewed_at_ms: login.renewed_at.0,
            waits: login.waits,
            idle_ms: login.idle_ms,
            roles: write_list(&login.roles),
            agent: write_text(login.agent.as_ref()),
        }
    }
}

fn read_login(wire: model::Login, provider_token: &[u8]) -> Decoded<Box<Login>> {
    Ok(Box::new(Login {
        provider: text("Login.provider", &wire.provider)?,
        client: wire.client,
        second_factor: wire.second_factor,
        renewals: wire.renewals,
        renewed_at: TimestampMs(wire.renewed_at_ms),
        provider_token: provider_token.to_vec(),
        waits: wire.waits,
        idle_ms: wire.idle_ms,
        roles: text_list("Login.roles", &wire.roles)?,
        agent: optional_text("Login.agent", wire.agent.as_deref())?,
    }))
}

impl From<&ApiKey> for log::StoredApiKey {
    fn from(key: &ApiKey) -> Self {
        let provider_token = key.login.as_ref().map(|login| login.provider_token.clone().into());
        Self {
            info: Some(key.into()),
            mac: key.mac.to_wire(),
            provider_token: provider_token.unwrap_or_default(),
        }
    }
}

impl TryFrom<log::StoredApiKey> for ApiKey {
    type Error = DecodeError;

    fn try_from(wire: log::StoredApiKey) -> Result<Self, DecodeError> {
        let info = required("StoredApiKey.info", wire.info)?;
        Ok(Self {
            id: text("ApiKeyInfo.id", &info.id)?,
            tenant: text("ApiKeyInfo.tenant", &info.tenant)?,
            principal: text("ApiKeyInfo.principal", &info.principal)?,
            mac: raw("StoredApiKey.mac", &wire.mac)?,
            label: info.label,
            created_at: TimestampMs(info.created_at_ms),
            expires_at: info.expires_at_ms.map(TimestampMs),
            revoked_at: info.revoked_at_ms.map(TimestampMs),
            projects: text_list("ApiKeyInfo.projects", &info.projects)?,
            tools: text_list("ApiKeyInfo.tools", &info.tools)?,
            last_used_at: info.last_used_at_ms.map(TimestampMs),
            rotated_from: optional_text("ApiKeyInfo.rotated_from", info.rotated_from.as_deref())?,
            token: info.token.map(|rule| rule.try_into().map(Box::new)).transpose()?,
            login: info.login.map(|login| read_login(login, &wire.provider_token)).transpose()?,
            run_as: optional_box::read("ApiKeyInfo.run_as", info.run_as)?,
            self_service: optional_box::read("ApiKeyInfo.self_service", info.self_service)?,
            terms: boxed_message::read("ApiKeyInfo.terms", info.terms)?,
        })
    }
}

/// The form for the API, without the hash.
impl From<&JoinToken> for model::JoinTokenInfo {
    fn from(token: &JoinToken) -> Self {
        Self { id: token.id.to_wire(), created_at_ms: token.created_at.0, expires_at_ms: token.expires_at.0 }
    }
}

impl From<&JoinToken> for log::StoredJoinToken {
    fn from(token: &JoinToken) -> Self {
        Self { info: Some(token.into()), mac: token.mac.to_wire() }
    }
}

impl TryFrom<log::StoredJoinToken> for JoinToken {
    type Error = DecodeError;

    fn try_from(wire: log::StoredJoinToken) -> Result<Self, DecodeError> {
        let info = required("StoredJoinToken.info", wire.info)?;
        Ok(Self {
            id: text("JoinTokenInfo.id", &info.id)?,
            mac: raw("StoredJoinToken.mac", &wire.mac)?,
            created_at: TimestampMs(info.created_at_ms),
            expires_at: TimestampMs(info.expires_at_ms),
        })
    }
}
