//! POST of 2026-07-28: checks a request's headers, brings it to the node that can answer, and answers with JSON or a stream.

use std::future::ready;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt as _};
use http::StatusCode;
use only1mcp_domain::decide::Reason;
use only1mcp_mcp_protocol::json::Message;
use only1mcp_mcp_protocol::modern::{CLIENT_INFO, PROTOCOL_VERSION};
use only1mcp_mcp_protocol::trace::take_headers;
use only1mcp_mcp_protocol::{Envelope, Method, Target, Version, client_of};
use only1mcp_mcp_sessions::Event;
use only1mcp_pipeline::Origins;

use crate::http::Frontend;
use crate::http::answer::{Answer, empty, error, json};
use crate::http::headers::{SESSION, VERSION};
use crate::http::home::{Home, unavailable};
use crate::http::incoming::Incoming;
use crate::http::slow_json::{Accepted, before_keep_alive, slow_json};
use crate::http::stream::{streamed, written};
use crate::ports::CallerInfo;
use crate::request::{Client, Round, Running, Sender};
use crate::sessionless::{Steps, spent_state, status_of};

pub(super) fn is_named_in(incoming: &Incoming) -> bool {
    incoming.headers.get(VERSION).is_some_and(|version| version == Version::SESSIONLESS.text())
}

impl Frontend {
    /// Where the version is not served, such a request is refused as earlier servers do, and clients fall back.
    pub(super) fn is_sessionless(&self, caller: &CallerInfo, incoming: &Incoming, message: &Message) -> bool {
        let stated = || message.object.inner("params")?.object("_meta")?.text(PROTOCOL_VERSION);
        let is_stated = || {
            !incoming.headers.contains_key(SESSION)
                && stated().is_some_and(|version| Version::parse(&version).is_none())
        };
        (is_named_in(incoming) || is_stated())
            && !self.cluster.state().catalog(&caller.tenant).is_some_and(|catalog| catalog.sessions_only)
    }

    /// Only a session tells two clients with one key apart, so those that can have one are made to fall back.
    pub(super) async fn requires_session(&self, caller: &CallerInfo, message: &Message) -> bool {
        let needs_one = || {
            self.directory
                .offered_to(caller)
                .iter()
                .any(|upstream| upstream.handling.stateful || upstream.has_process_per_client())
        };
        if message.method() != "server/discover" || !needs_one() {
            return false;
        }
        let info = || message.object.inner("params")?.object("_meta")?.object(CLIENT_INFO);
        let [name, version] = client_of(&info().unwrap_or_default());
        self.store.expect_fallback(caller, [&name, &version]).await;
        true
    }

    pub(super) async fn post_sessionless(
        self: &Arc<Self>,
        mut caller: CallerInfo,
        mut incoming: Incoming,
        body: Bytes,
        mut message: Message,
    ) -> Result<Answer, Answer> {
        let Some(id) = message.request_id().cloned() else { return Ok(empty(StatusCode::ACCEPTED)) };
        let envelope = Arc::new(Envelope::take(&incoming.headers, &id, &mut message).map_err(|problem| {
            error(status_of(problem.code).max(StatusCode::BAD_REQUEST), &problem, Some(&id.raw))
        })?);
        incoming.envelope = Some(envelope.clone());
        let token =
            self.store.implied_session(&caller, &envelope).ok_or_else(|| unavailable(Reason::Stale))?;
        self.enter_session(&token, &mut caller)?;
        let client = Client::Sessionless(envelope.clone(), Round::take(&mut message));
        let is_wrapped = self.catalog.unwrap_call(&caller, &mut message);
        take_headers(&incoming.headers, &mut message);
        let (accepted, wants_notifications) =
            (Accepted::by(&incoming.headers), envelope.wants_notifications());
        let target = Method::of(&envelope.method)
            .and_then(|method| Target::read(method, message.params()?, caller.server.as_deref()).ok());

        if let Some(target) = target.as_ref().filter(|target| !target.params.sorted("requestState").is_null())
        {
            let spent = || error(StatusCode::OK, &spent_state(), Some(&id.raw));
            let (node, ticket) = self.sessionless.open_state(&caller, target).ok_or_else(spent)?;
            if node != self.cluster.node() {
                return self.forwarder.forward(node, &mut incoming, body, Some(&id)).await.ok_or_else(spent);
            }
            let steps =
                self.sessionless.resume_parked(&caller, envelope, target, ticket).await.ok_or_else(spent)?;
            return self.answer_with(steps, Running::default(), accepted, wants_notifications).await;
        }

        let (mut session, mut is_leaving) =
            (self.store.sessions.get(token.session), self.lifecycle.is_draining());
        let lacks_home = session.is_none() && self.dispatcher.needs_home(&caller, &message);
        if lacks_home || is_leaving {
            match Box::pin(self.reach_home(&token, &mut caller, &mut incoming, body, Some(&id))).await? {
                Home::Here(adopted) => (session, is_leaving) = (Some(adopted), false),
                Home::Elsewhere(answer) => return Ok(answer),
                Home::Nowhere if lacks_home => return Err(unavailable(Reason::Draining)),
                Home::Nowhere => {}
            }
        }
        session.iter().for_each(|session| session.touch());
        let sender = Sender {
            caller: Arc::new(caller),
            id: token.session,
            session,
            is_leaving,
            is_sessionless: true,
            version: token.version,
            client,
        };
        let headers = (!is_wrapped).then_some(incoming.headers);
        let begun = Box::pin(self.sessionless.begin(sender, envelope, message, target, headers)).await;
        let (steps, call) =
            begun.map_err(|problem| error(status_of(problem.code), &problem, Some(&id.raw)))?;
        self.answer_with(steps, call, accepted, wants_notifications).await
    }

    /// Answers with an event stream if a notification comes first, or if the answer is slow and one may still come.
    async fn answer_with(
        self: &Arc<Self>,
        steps: Steps,
        call: Running,
        accepted: Accepted,
        wants_notifications: bool,
    ) -> Result<Answer, Answer> {
        let mut steps = steps.filter(move |(_, status)| ready(accepted.stream || status.is_some()));
        let needs_stream = accepted.stream && wants_notifications;
        let first = before_keep_alive(&self.config, steps.next(), || needs_stream && accepted.json);
        let first = match call.until(first).await {
            Some(Some((answer, Some(status)))) => return Ok(json(status, answer)),
            Some(first) => first,
            None if needs_stream || !accepted.json => None,
            None => {
                let mut answers = steps.filter_map(|(message, status)| ready(status.map(|_| message)));
                return Ok(slow_json(&self.config, async move { answers.next().await.unwrap_or_default() }));
            }
        };
        let events = stream::iter(first).chain(steps).map(|(message, status)| Event {
            seq: 0,
            message,
            last: status.is_some(),
            origins: Origins::default(),
        });
        Ok(streamed(written(self, events.boxed(), None)))
    }
}
