//! `subscriptions/listen`: one stream for the changes of all upstreams. Each resource is a subscription like any other, which
//! is admitted and recorded. The stream breaks off with its session's home, and clients then open another.

use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _};
use only1mcp_mcp_protocol::json::{Message, RawObject, RpcError, code, raw, string};
use only1mcp_mcp_protocol::modern::ACKNOWLEDGED;
use only1mcp_mcp_protocol::{Envelope, ListKind, Method, Target};
use only1mcp_mcp_runtime::{SUBSCRIPTIONS_MAX, ms};
use only1mcp_mcp_sessions::{Bounds, EventLog, Session, tagged};
use tokio::time::{Duration, timeout};
use tokio_util::task::TaskTracker;

use super::Steps;
use super::request::distinct_id;
use super::state::SessionlessHandler;
use crate::ports::CallerInfo;
use crate::request::{Reply, Sender};

const RESOURCES: &str = "resourceSubscriptions";

/// Ends the subscriptions that no other stream needs when it is dropped.
struct Listening {
    session: Arc<Session>,
    key: String,
    tasks: TaskTracker,
    /// How long an upstream gets to end a subscription.
    within: Duration,
}

impl Drop for Listening {
    fn drop(&mut self) {
        let Self { session, key, tasks, within } = self;
        session.touch();
        let uris = session.listeners.remove(key);
        for target in uris.iter().filter_map(|uri| subscription(&session.caller, uri)) {
            let Some(slot) = session.slots().into_iter().find(|slot| match &target.upstream {
                Some(id) => *id == slot.state.upstream.id,
                // A web address does not name its upstream.
                None => slot.subscriptions().contains(&target.own_name),
            }) else {
                continue;
            };
            let open = slot.open_connection().filter(|_| slot.subscriptions().contains(&target.own_name));
            slot.remove_subscription(&target.own_name);
            if let Some(open) = open.filter(|_| tokio::runtime::Handle::try_current().is_ok()) {
                let (within, params) = (*within, target.params_for_upstream(0, false).to_raw());
                tasks.spawn(
                    async move { timeout(within, open.ask(Method::Unsubscribe.name(), params)).await },
                );
            }
        }
    }
}

fn subscription(caller: &CallerInfo, uri: &str) -> Option<Target> {
    Target::read(Method::Subscribe, RawObject::default().with("uri", string(uri)), caller.server.as_deref())
        .ok()
}

impl SessionlessHandler {
    pub(super) async fn listen(
        self: &Arc<Self>,
        sender: &Sender,
        envelope: &Envelope,
        params: &RawObject,
    ) -> Result<Steps, RpcError> {
        let invalid = || {
            RpcError::new(
                code::INVALID_PARAMS,
                format!("notifications must be an object with at most {SUBSCRIPTIONS_MAX} URIs"),
            )
        };
        let (filter, session) =
            params.object("notifications").zip(sender.session.clone()).ok_or_else(invalid)?;
        let asked = serde_json::from_str::<Vec<String>>(filter.source(RESOURCES).unwrap_or("[]")).ok();
        let asked = asked.filter(|uris| uris.len() <= SUBSCRIPTIONS_MAX).ok_or_else(invalid)?;
        let flag = |kind: &ListKind| format!("{}ListChanged", kind.member());
        let lists: Vec<ListKind> =
            ListKind::ANNOUNCED.into_iter().filter(|kind| filter.is_true(&flag(kind))).collect();
        let mut agreed =
            lists.iter().fold(RawObject::default(), |agreed, kind| agreed.with(&flag(kind), raw(&true)));
        if session.listeners.len() >= self.config.requests_per_session_max {
            return Err(RpcError::overloaded("requests_per_session", self.config.requests_per_session_max));
        }
        let (key, log, any_list) = (
            distinct_id(envelope).key,
            EventLog::new(0, Bounds::of_session(&self.config)),
            lists.first().copied(),
        );
        session.listeners.add(key.clone(), envelope.id.clone(), lists, log.clone());
        let (tasks, within) = (self.lifecycle.tasks.clone(), ms(self.config.list_ms_max));
        let listening = Listening { session: session.clone(), key: key.clone(), tasks, within };
        if session.stream.is_finished() {
            log.finish();
        }
        if let Some(kind) = any_list {
            // Upstreams report changes once they are connected.
            let _ = timeout(
                ms(self.config.known_list_ms_max),
                self.catalog.gather(&sender.caller, Some(&session), kind, None),
            )
            .await;
        }
        for uri in asked {
            if self.subscribe(sender, envelope, &uri).await.is_some()
                && let Some(uris) = session.listeners.follow(&key, uri)
            {
                agreed.set(RESOURCES, uris);
            }
        }
        let first =
            tagged(ACKNOWLEDGED, RawObject::default().with("notifications", agreed.to_raw()), &envelope.id);
        let rest = stream::unfold((log.reader(None), listening), |(mut reader, listening)| async {
            Some((reader.next().await?.message, (reader, listening)))
        });
        Ok(stream::iter([first]).chain(rest).map(|line| (line, None)).fuse().boxed())
    }

    /// `None` if policy or the upstream refuses.
    async fn subscribe(self: &Arc<Self>, sender: &Sender, envelope: &Envelope, uri: &str) -> Option<()> {
        let mut target = subscription(&sender.caller, uri)?;
        self.catalog.resolve_tool(sender, &mut target).await;
        let Reply::Later(mut reader, call) =
            self.dispatcher.start_call(sender, distinct_id(envelope), target)
        else {
            return None;
        };
        drop(call);
        loop {
            let event = reader.next().await?;
            if event.last {
                return Message::of_line(event.message)?.object.source("result").map(drop);
            }
        }
    }
}
