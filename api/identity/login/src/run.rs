//! Starts a run by token exchange (RFC 8693), and ends it by revocation (RFC 7009). The rules are in `apply`.

use http::StatusCode;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{ApiKeyId, TenantId};
use only1mcp_domain::model::{ApiKey, NodeRole, Protocol, Run, SelfService};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{limits, secret};
use only1mcp_identity::{Token, TokenError};
use serde_json::{Value, json};
use tokio::time::{Duration, sleep};

use crate::answer::{Answer, later, ok, refuse};
use crate::auth_request::random;
use crate::http_request::HttpRequest;
use crate::port::{PolicyView, ProposalError};
use crate::run_scope;
use crate::site::{canonical, split_virtual_server};
use crate::tenant_gate::check_tenant;
use crate::token::TokenIssuer;

pub(crate) const TOKEN_EXCHANGE_GRANT: &str = "urn:ietf:params:oauth:grant-type:token-exchange";
const ACCESS_TOKEN_TYPE: &str = "urn:ietf:params:oauth:token-type:access_token";
/// What limits a run. A misspelled one must not give a run without that limit. An empty one counts as omitted (RFC 6749, 3.2).
const LIMITS: [&str; 3] = ["budget_usd", "scope", "expires_in"];
/// `name`, and the parameters of RFC 8693 and of client authentication, which OAuth libraries send.
const OTHER_PARAMETERS: [&str; 13] = [
    "name",
    "grant_type",
    "subject_token",
    "subject_token_type",
    "requested_token_type",
    "actor_token",
    "actor_token_type",
    "resource",
    "audience",
    "client_id",
    "client_secret",
    "client_assertion",
    "client_assertion_type",
];
/// A longer name may be a credential that lacks its `subject_token=`, so errors do not repeat it.
const QUOTED_NAME_BYTES_MAX: usize = 32;
/// The end of a run waits this often, and this long each time, for the cost of its last calls.
const SETTLEMENT_POLLS: (u32, Duration) = (150, Duration::from_millis(20));
/// Nodes record a burst of refusals at the end of its second, so the summary waits for this many polls.
const FOLD_POLLS: u32 = 65;

/// The credential that starts a run.
struct Parent {
    key: ApiKey,
    agent: Option<AgentId>,
    /// A short-lived token must not become a longer-lived secret, unless it stands for a login.
    token_expires_at: Option<TimestampMs>,
}

fn invalid(why: &str) -> Answer {
    refuse("invalid_request", why)
}

impl TokenIssuer {
    pub(crate) async fn start_run(&self, tenant: &str, request: &HttpRequest) -> Result<Answer, Answer> {
        check_parameters(request).map_err(|why| invalid(&why))?;
        let parent = self.find_parent(tenant, request).await?;
        check_tenant(&*self.port, &parent.key, request).map_err(|reason| {
            invalid(&format!("the run is refused ({}): {}", reason.code(), reason.ask()))
        })?;
        let view = self.port.policy();
        let (key, token) = new_run(&view, &parent, request)?;
        let id = key.id.clone();
        let command = Command::Record(RecordCommand::CreateApiKey(key));
        self.port.propose(self.store.entry_by(&parent.key, request, command)).await.map_err(|error| {
            match error {
                ProposalError::Rejected(why) => invalid(&format!("the run is refused: {why}")),
                ProposalError::Unavailable(why) => later(&why),
            }
        })?;
        let (state, now) = self.port.state();
        let ends_at = state.api_keys.get(&id).and_then(|key| key.value.expires_at);
        let ends_at = ends_at.ok_or_else(|| later("this node is behind"))?;
        // A client that has only one node's address can still end the run when that node fails.
        let nodes =
            state.nodes.values().map(|node| &node.value).filter(|node| node.role != NodeRole::Removed);
        let is_named = |address: &&String| !address.starts_with("0.0.0.0:") && !address.starts_with("[::]:");
        let nodes: Vec<_> = nodes.map(|node| &node.http_address).filter(is_named).collect();
        let response = json!({
            "access_token": token,
            "issued_token_type": ACCESS_TOKEN_TYPE,
            "token_type": "Bearer",
            "expires_in": ends_at.since_ms(now) / 1_000,
            "run": id.as_str(),
            "nodes": nodes,
        });
        Ok(ok(StatusCode::OK, &response))
    }

    async fn find_parent(&self, tenant: &str, request: &HttpRequest) -> Result<Parent, Answer> {
        let presented = request.get("subject_token");
        let unknown = "the subject_token is not a valid key, run or access token of this tenant";
        let tenant = TenantId::new(tenant).map_err(|_| invalid(unknown))?;
        let token = Token::parse(presented);
        let (id, agent) = match &token {
            Some(token) => self.find_by_token(&tenant, token, request).await.map_err(|why| match why {
                TokenError::Unavailable => later(&why.to_string()),
                why => {
                    self.port.failed(None, request.source, "");
                    invalid(&format!("the subject_token is not valid: {why}"))
                }
            })?,
            None => {
                self.store.wait_for_key(presented).await;
                (self.port.authenticate(presented, request.source).ok_or_else(|| invalid(unknown))?, None)
            }
        };
        let (state, _) = self.port.state();
        let key = state.api_keys.get(&id).map(|record| &record.value).filter(|key| key.tenant == tenant);
        let key = key.ok_or_else(|| invalid(unknown))?.clone();
        let expiry = token
            .filter(|_| key.login.is_none() || is_proven_by_tokens(&state, &key))
            .map(|token| token.expires_at_s());
        let token_expires_at = expiry.map(|s| TimestampMs(s.unwrap_or_default().saturating_mul(1_000)));
        Ok(Parent { key, agent, token_expires_at })
    }

    /// Accepts the tokens that are valid in the whole tenant, for calls or for administration.
    async fn find_by_token(
        &self,
        tenant: &TenantId,
        token: &Token<'_>,
        request: &HttpRequest,
    ) -> Result<(ApiKeyId, Option<AgentId>), TokenError> {
        let (state, now) = self.port.state();
        if let Some(access) = self.own.verify(&state, token, now).transpose()? {
            if let Some(server) = access.virtual_server() {
                return Err(TokenError::VirtualServer(server.to_owned()));
            }
            self.port.wait(access.idx).await;
            let (state, now) = self.port.state();
            return Ok((access.key(&state, now).ok_or(TokenError::LoginEnded)?.id.clone(), access.agent()));
        }
        let why = match self.tokens.find_key(&state, tenant, token, now).await {
            Ok((key, agent)) => return Ok((key.id.clone(), agent)),
            Err(why) => why,
        };
        let found = Box::pin(self.foreign.find_login(tenant, token, request.source)).await;
        found.map(|(_, key, agent)| (key, agent)).map_err(|other| other.max(why))
    }

    /// Answers with what the run has used. Any other key is left alone, and gets an empty answer (RFC 7009, 2.2).
    pub(crate) async fn end_run(&self, tenant: &str, request: &HttpRequest) -> Result<Answer, Answer> {
        let presented = request.get("token");
        // A node that is cut off may not know the run yet, and must not report it as ended.
        if !self.store.wait_for_key(presented).await {
            return Err(later("this node is behind"));
        }
        let (state, now) = self.port.state();
        let Some(key) = find_run(&state, presented).filter(|key| key.tenant.as_str() == tenant) else {
            return Ok(ok(StatusCode::OK, &json!({})));
        };
        let was_running = key.check(now).is_ok();
        if was_running {
            let revoke = Command::RevokeApiKey { tenant: key.tenant.clone(), key: key.id.clone() };
            match self.port.propose(self.store.entry_by(key, request, revoke)).await {
                Err(ProposalError::Unavailable(why)) => return Err(later(&why)),
                // Its parent may have ended it first.
                Err(ProposalError::Rejected(_)) if self.port.catch_up().await && self.is_valid(&key.id) => {
                    return Err(invalid(
                        "the run cannot be ended while its owner is disabled or its tenant is suspended",
                    ));
                }
                Ok(_) | Err(ProposalError::Rejected(_)) => {}
            }
        } else {
            self.port.catch_up().await;
        }
        let (polls, pause) = SETTLEMENT_POLLS;
        let mut summary = json!({});
        for poll in 0..polls {
            let (state, _) = self.port.state();
            let Some(key) = state.api_keys.get(&key.id).map(|record| &record.value) else { break };
            summary = summarize(&state, key, was_running);
            let usage = state.run_usage(key);
            let may_be_folded = usage.refusals >= limits::REFUSALS_PER_SECOND_MAX.into() && poll < FOLD_POLLS;
            if usage.open_calls() == 0 && !may_be_folded {
                break;
            }
            sleep(pause).await;
        }
        Ok(ok(StatusCode::OK, &summary))
    }

    fn is_valid(&self, id: &ApiKeyId) -> bool {
        let (state, now) = self.port.state();
        state.api_keys.get(id).is_some_and(|key| key.value.check(now).is_ok())
    }
}

fn check_parameters(request: &HttpRequest) -> Result<(), String> {
    if let Some(name) =
        request.names().find(|name| !LIMITS.contains(name) && !OTHER_PARAMETERS.contains(name))
    {
        let name = if name.len() > QUOTED_NAME_BYTES_MAX { "…" } else { name };
        return Err(format!("the parameter {name:?} is unknown: a run takes name, {}", LIMITS.join(", ")));
    }
    if let Some(name) = request.conflict() {
        return Err(format!("the parameter {name:?} has several values"));
    }
    if split_virtual_server(&canonical(request.get("resource"))).1.is_some() {
        return Err("a run cannot be limited to a virtual server: name its tools in the scope".to_owned());
    }
    if !request.get("actor_token").is_empty() {
        return Err("actor_token is not supported: the run has the agent of the subject_token".to_owned());
    }
    match request.get("requested_token_type") {
        "" | ACCESS_TOKEN_TYPE => Ok(()),
        _ => Err(format!("the only requested_token_type is {ACCESS_TOKEN_TYPE}")),
    }
}

fn is_proven_by_tokens(state: &State, key: &ApiKey) -> bool {
    let mut providers = state.login_providers(&key.tenant);
    key.token.is_some()
        || providers.any(|one| Some(&one.id) == key.provider() && one.protocol() == Protocol::Tokens)
}

/// Returns the record to propose, and its secret text.
fn new_run(view: &PolicyView, parent: &Parent, request: &HttpRequest) -> Result<(ApiKey, String), Answer> {
    let given = |name| Some(request.get(name)).filter(|text| !text.is_empty());
    let budget = given("budget_usd").map(PicoUsd::parse).transpose();
    let budget =
        budget.map_err(|why| invalid(&format!("budget_usd is not an amount such as 2.50: {why}")))?;
    let seconds = given("expires_in").map(str::parse::<u64>).transpose().ok().filter(|s| *s != Some(0));
    let seconds = seconds.ok_or_else(|| invalid("expires_in is not a positive number of seconds"))?;
    let asked_end = view.now.plus_ms(seconds.map_or(limits::RUN_MS_DEFAULT, |s| s.saturating_mul(1_000)));
    let scope = run_scope::parse(view, &parent.key.tenant, request.get("scope"));
    let run = Run {
        budget_pico_usd: budget.map(|amount| amount.0),
        scopes: vec![scope.map_err(|why| refuse("invalid_scope", &why))?],
        agent: parent.agent.clone(),
        ..Run::default()
    };
    let failed = || later("no key can be generated");
    let id = secret::key_id(random().ok_or_else(failed)?);
    let token = secret::format_key(&id, &random().ok_or_else(failed)?);
    let (cluster, (_, text)) =
        view.state.cluster.as_ref().zip(secret::parse_key(&token)).ok_or_else(failed)?;
    let key = ApiKey {
        label: request.get("name").to_owned(),
        expires_at: Some(parent.token_expires_at.map_or(asked_end, |at| at.min(asked_end))),
        self_service: Some(Box::new(SelfService { run: Some(Box::new(run)), ..SelfService::default() })),
        ..ApiKey::new(
            id,
            parent.key.tenant.clone(),
            parent.key.principal.clone(),
            secret::mac(&cluster.key_hash_key, text),
            view.now,
        )
    };
    Ok((key, token))
}

/// Finds a run by its secret text, also after its end.
fn find_run<'s>(state: &'s State, presented: &str) -> Option<&'s ApiKey> {
    let (id, text) = secret::parse_key(presented)?;
    let key = state.api_keys.get(&id).map(|record| &record.value).filter(|key| key.run().is_some())?;
    secret::verify(&state.cluster.as_ref()?.key_hash_key, text, &key.mac).then_some(key)
}

fn summarize(state: &State, key: &ApiKey, was_running: bool) -> Value {
    let usage = state.run_usage(key);
    let was_stopped = key.revoked_at.is_some_and(|at| key.expires_at.is_none_or(|end| at < end));
    let earlier_end = if was_stopped { "stopped" } else { "expired" };
    json!({
        "run": key.id.as_str(),
        "status": if was_running { "ended" } else { earlier_end },
        "cost_usd": usage.cost().to_string(),
        "budget_usd": key.run().and_then(|run| run.budget_pico_usd).map(|amount| PicoUsd(amount).to_string()),
        "model_calls": usage.model_calls,
        "tool_calls": usage.tool_calls,
        "refusals": usage.refusals,
        "open_calls": usage.open_calls(),
        "unpriced_calls": usage.unpriced_calls,
    })
}
