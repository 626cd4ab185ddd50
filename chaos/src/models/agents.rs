//! Agents that call models. They run on their node's host, so they see each byte at the moment when it leaves the proxy.

use std::net::Ipv4Addr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use futures_util::StreamExt as _;
use only1mcp_consensus::Handle;
use only1mcp_domain::decide::Reason;
use only1mcp_enforcer::{Enforcer, Entropy as _};
use only1mcp_models::ModelProxy;
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::answers::{Api, TOKEN, text};
use super::gateway;
use super::log::{Moment, Phase, Sent};
use super::provider::{Failure, Script};
use super::records::{ALIAS, CODER, LEAVER, OUTPUT_TOKENS_MAX, VISITOR, key_text};
use crate::node::SimHost;
use crate::rng::Rng;
use crate::shared::locked;

/// The agents of each node that call until the budget is spent.
pub const SPENDERS: usize = 10;
/// Those of them that begin before the rush.
const WORKERS: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Habit {
    /// Requests of all kinds, some of which fail or are abandoned.
    Mixed,
    /// A stream that lasts until something ends it.
    Endless,
    /// Large and fast answers.
    Rush,
}

struct Agent {
    host: Arc<SimHost>,
    proxy: ModelProxy,
    principal: &'static str,
    habit: Habit,
    rng: Rng,
}

/// Starts the node's gateway and its agents. They end with the node.
pub fn start_agents(host: &Arc<SimHost>, handle: &Handle, enforcer: &Arc<Enforcer>) {
    locked(&host.shared.models).exhausted.retain(|node| *node != host.node);
    let proxy = gateway::start(host, handle, enforcer);
    let spenders =
        (0..SPENDERS).map(|number| (CODER, if number < WORKERS { Habit::Mixed } else { Habit::Rush }));
    let guests = [(LEAVER, Habit::Endless), (VISITOR, Habit::Endless), (VISITOR, Habit::Mixed)];
    for (principal, habit) in spenders.chain(guests) {
        let mut seed = [0; 8];
        host.entropy.fill(&mut seed);
        let rng = Rng::new(u64::from_be_bytes(seed));
        tokio::spawn(Agent { host: host.clone(), proxy: proxy.clone(), principal, habit, rng }.run());
    }
}

impl Agent {
    fn phase(&self) -> Phase {
        locked(&self.host.shared.models).phase
    }

    fn count(&self, kind: &'static str) {
        locked(&self.host.shared.oracle).count_coincidence(kind);
    }

    async fn run(mut self) {
        let begins = if self.habit == Habit::Rush { Phase::Rush } else { Phase::Working };
        while self.phase() < begins {
            sleep(self.rng.ms(50, 150)).await;
        }
        while self.principal == CODER || self.phase() < Phase::Rush {
            let Some(result) = self.call().await else {
                return self.host.shared.violated("the harness", "a model request could not be made");
            };
            match result {
                Err(code) if code == Reason::BudgetExceeded.code() && self.phase() == Phase::Rush => break,
                Err(_) => sleep(self.rng.ms(300, 700)).await,
                Ok(_) => sleep(self.rng.ms(1, 100)).await,
            }
        }
        if self.principal == CODER {
            locked(&self.host.shared.models).exhausted.push(self.host.node);
        }
    }

    /// Returns how the answer ended, or the code of the refusal.
    async fn call(&mut self) -> Option<Result<&'static str, String>> {
        let shared = self.host.shared.clone();
        let id = format!("r{}", locked(&shared.models).requests.len());
        let sent = Sent { principal: self.principal, at_ms: shared.time.ms(), ..Sent::default() };
        locked(&shared.models).requests.insert(id.clone(), sent);
        let request = self.draw_request(&id)?;
        let patience = (self.habit == Habit::Mixed && self.rng.percent(25)).then(|| self.rng.ms(1, 400));
        let exchange = async {
            let response = self.proxy.answer(request, Ipv4Addr::LOCALHOST.into()).await;
            self.read(&id, response).await
        };
        let result = match patience {
            Some(patience) => timeout(patience, exchange).await.unwrap_or(Some(Ok("request abandoned")))?,
            None => exchange.await?,
        };
        if let Ok(end) = &result {
            self.count(end);
        }
        shared.trace.line(&self.host.name, format_args!("{id} of {}: {result:?}", self.principal));
        Some(result)
    }

    fn draw_request(&mut self, id: &str) -> Option<Request> {
        let (rng, is_mixed) = (&mut self.rng, self.habit == Habit::Mixed);
        let (tokens, chunks, chunk_ms) = match self.habit {
            Habit::Mixed => (rng.between(50, 1_500), rng.between(1, 20), rng.between(10, 120)),
            Habit::Endless => (600, 600, 100),
            Habit::Rush => (rng.between(2_000, 2 * OUTPUT_TOKENS_MAX), 5, rng.between(10, 80)),
        };
        let failure = *rng.pick(&[Failure::Unreachable, Failure::Overloaded, Failure::BreaksOff])?;
        let failure = (is_mixed && rng.percent(30)).then_some(failure);
        let script = Script { request: id.to_owned(), tokens, chunks, chunk_ms, failure };
        let (api, is_stream) = (*rng.pick(&Api::ALL)?, !is_mixed || rng.percent(80));
        let (input, limit) = api.fields();
        let messages = json!([{"role": "user", "content": text(rng.between(10, 100))}]);
        let mut body = json!({"model": ALIAS, "stream": is_stream, "script": script, input: messages});
        if api == Api::Messages || rng.percent(50) {
            body.as_object_mut()?.insert(limit.to_owned(), rng.between(1_000, OUTPUT_TOKENS_MAX).into());
        }
        axum::http::Request::post(api.path())
            .header("host", "localhost")
            .header("content-type", "application/json")
            .header("x-api-key", key_text(self.principal))
            .header("x-request-id", id)
            .body(Body::from(body.to_string()))
            .ok()
    }

    async fn read(&self, id: &str, response: Response) -> Option<Result<&'static str, String>> {
        let (shared, (head, body)) = (&self.host.shared, response.into_parts());
        let header = |name: &str| head.headers.get(name).and_then(|value| value.to_str().ok());
        if !head.status.is_success() {
            return Some(Err(header("x-only1mcp-code").unwrap_or(head.status.as_str()).to_owned()));
        }
        let receipt = serde_json::from_str(header("x-only1mcp-receipt").unwrap_or_default());
        let answered = Some((Moment::now(&self.host), receipt.unwrap_or_default()));
        locked(&shared.models).requests.get_mut(id)?.answered = answered;
        if header("x-only1mcp-output-limit").is_some() {
            self.count("output limit lowered");
        }
        let (mut chunks, mut end) = (body.into_data_stream(), "answer complete");
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk.ok()?;
            let chunk = String::from_utf8_lossy(&chunk);
            if chunk.contains(TOKEN) {
                let text = (shared.time.ms(), chunk.matches(TOKEN).count() as u64);
                locked(&shared.models).requests.get_mut(id)?.texts.push(text);
            }
            if chunk.contains(Reason::RevokedInFlight.code()) {
                end = "stream revoked";
            } else if chunk.contains(Reason::Stale.code()) {
                end = "stream ended by a stale node";
            } else if chunk.contains("\"error\"") {
                end = "stream failed";
            }
        }
        Some(Ok(end))
    }
}
