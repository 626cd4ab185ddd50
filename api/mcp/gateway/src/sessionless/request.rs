//! Begins the work on a request.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::stream::{self, StreamExt as _};
use http::HeaderMap;
use only1mcp_domain::model::Upstream;
use only1mcp_mcp_protocol::json::{Kind, Message, RawObject, RequestId, RpcError, code, response, string};
use only1mcp_mcp_protocol::{Envelope, Method, Target, discover_result};
use tokio::time::{Duration, sleep, timeout};

use super::Steps;
use super::result::OPEN_URL;
use super::round::OpenCall;
use super::state::SessionlessHandler;
use crate::request::{Reply, Running, Sender};

/// How long a request waits for a login that its person has agreed to. Clients give up after a minute.
const LOGIN_WAIT: Duration = Duration::from_secs(45);
const LOGIN_POLL: Duration = Duration::from_millis(100);

/// Clients that share a session number their requests alike.
pub(super) fn distinct_id(envelope: &Envelope) -> RequestId {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    RequestId { raw: envelope.id.clone(), key: NEXT.fetch_add(1, Ordering::Relaxed).to_string() }
}

impl SessionlessHandler {
    /// `headers`: those that repeat the arguments of `target`, if the client could know that they do.
    pub(crate) async fn begin(
        self: &Arc<Self>,
        sender: Sender,
        envelope: Arc<Envelope>,
        mut message: Message,
        target: Option<Target>,
        headers: Option<HeaderMap>,
    ) -> Result<(Steps, Running), RpcError> {
        let _awaited_at_shutdown = self.lifecycle.calls.token();
        let (id, mut params) = (distinct_id(&envelope), message.params().unwrap_or_default());
        let mut resolved = target.clone();
        if let Some(target) = &mut resolved {
            self.catalog.resolve_tool(&sender, target).await;
        }
        if let Some(target) = &resolved
            && let Some(upstream) =
                target.upstream.as_ref().and_then(|id| self.directory.upstream(&sender.caller.tenant, id))
        {
            self.wait_for_login(&sender, &upstream, &mut params).await?;
            if target.method == Method::CallTool
                && self.catalog.check_tool(&sender, &upstream, target, headers).await?
            {
                params.set("task", RawObject::default().to_raw());
            }
        }
        // Each request gets the messages of its own level.
        if envelope.log_level.is_some()
            && sender.session.as_ref().is_some_and(|session| session.log_level().is_none())
        {
            self.dispatcher.set_level(&sender, &RawObject::default().with("level", string("debug"))).await?;
        }
        let reply = match envelope.method.as_str() {
            "subscriptions/listen" => {
                return Ok((self.listen(&sender, &envelope, &params).await?, Running::default()));
            }
            "server/discover" => {
                let instructions = self.catalog.instructions(&sender.caller, sender.session.as_ref()).await;
                Reply::Now(response(&id.raw, discover_result(&instructions)))
            }
            method => {
                message.kind = Kind::Request { id: id.clone(), method: method.to_owned() };
                message.object.read_as("params", params);
                self.dispatcher.dispatch(&sender, message).await
            }
        };
        match reply {
            Reply::Now(answer) => {
                Ok((stream::iter([self.last_step(&envelope, answer)]).boxed(), Running::default()))
            }
            Reply::Later(reader, running) => {
                let target = target.filter(|target| target.method != Method::Complete);
                let call = OpenCall { flights: self.store.flights.clone(), sender, id, reader, target };
                Ok((self.round(envelope, call), running))
            }
            Reply::Refused(_, problem) => Err(problem),
            Reply::Accepted => Err(RpcError::no_such_method(&envelope.method)),
        }
    }

    /// A client comes back as soon as it has opened an address, and its person may need longer.
    async fn wait_for_login(
        &self,
        sender: &Sender,
        upstream: &Upstream,
        params: &mut RawObject,
    ) -> Result<(), RpcError> {
        let responses = params.object("inputResponses").unwrap_or_default();
        let asked_at = |name: &str| name.strip_prefix(OPEN_URL)?.split('-').next()?.parse::<u64>().ok();
        let Some((name, index)) = responses.names().find_map(|name| Some((name, asked_at(name)?))) else {
            return Ok(());
        };
        if responses.object(name).is_none_or(|response| response.sorted("action") != "accept") {
            return Err(RpcError::new(
                code::CANCELLED,
                format!("the address for upstream {} was not opened", upstream.id),
            ));
        }
        params.remove("inputResponses");
        let who = &sender.caller.identity;
        let has_come = || {
            self.cluster
                .state()
                .upstream_login(&who.tenant, &who.principal, &upstream.id)
                .is_some_and(|login| login.revision > index)
        };
        let waiting = async {
            while upstream.is_personal() && !has_come() && !self.lifecycle.is_draining() {
                sleep(LOGIN_POLL).await;
            }
        };
        let _ = timeout(LOGIN_WAIT, waiting).await;
        Ok(())
    }
}
