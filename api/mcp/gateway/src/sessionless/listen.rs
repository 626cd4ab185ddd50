//! `subscriptions/listen`: one stream for the changes of all upstreams. Each resource is a subscription like any other, which
//! is admitted and recorded. The stream breaks off with its session's home, and clients then open another.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _};
use parking_lot::{Mutex, MutexGuard};
use serde_json::value::RawValue;
use tokio::time::timeout;

use super::request::distinct_id;
use super::{Envelope, Steps};
use crate::call::Target;
use crate::config::ms;
use crate::dispatch::{Dispatcher, Reply, Sender};
use crate::json::{Line, Message, RawObject, RpcError, code, notification, raw, string};
use crate::protocol::modern::{ACKNOWLEDGED, SUBSCRIPTION_ID};
use crate::protocol::{ListKind, Method};
use crate::session::{Bounds, EventLog, Session};
use crate::upstream::SUBSCRIPTIONS_MAX;

const RESOURCES: &str = "resourceSubscriptions";

struct Listener {
    id: Box<RawValue>,
    lists: Vec<ListKind>,
    uris: Vec<String>,
    log: Arc<EventLog>,
}

/// The open streams of an implied session.
#[derive(Default)]
pub(crate) struct Listeners(Mutex<BTreeMap<String, Listener>>);

fn tagged(method: &str, mut params: RawObject, id: &RawValue) -> Line {
    params.set_meta(SUBSCRIPTION_ID, id.to_owned());
    notification(method, Some(params.to_raw())).to_line()
}

impl Listeners {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Listener>> {
        self.0.lock()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    /// Passes a notification to those who have asked for such.
    pub(crate) fn notify_client(&self, line: Line) {
        let Some(message) = Message::of_line(line) else { return };
        let (method, params) = (message.method(), message.params().unwrap_or_default());
        let updated = params.text("uri").filter(|_| method == "notifications/resources/updated");
        for Listener { id, lists, uris, log } in self.lock().values() {
            if updated.as_ref().is_some_and(|uri| uris.contains(uri))
                || ListKind::changed_by(method).iter().any(|kind| lists.contains(kind))
            {
                log.push(tagged(method, params.clone(), id));
            }
        }
    }

    /// Ends the streams that follow resources. The acknowledgment of the next one names those that still work.
    pub(crate) fn end_subscribed(&self) {
        let all = self.lock();
        all.values().filter(|listener| !listener.uris.is_empty()).for_each(|listener| listener.log.finish());
    }

    pub(crate) fn end(&self) {
        self.lock().values().for_each(|listener| listener.log.finish());
    }
}

/// Ends the subscriptions that no other stream needs when it is dropped.
struct Listening(Arc<Dispatcher>, Arc<Session>, String);

impl Drop for Listening {
    fn drop(&mut self) {
        let Self(dispatcher, session, key) = self;
        session.touch();
        let mut all = session.listeners.lock();
        let mut uris = all.remove(key).map(|listener| listener.uris).unwrap_or_default();
        uris.retain(|uri| all.values().all(|other| !other.uris.contains(uri)));
        drop(all);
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
                let (within, params) =
                    (ms(dispatcher.config.list_ms_max), target.params_for_upstream(0, false).to_raw());
                dispatcher.lifecycle.tasks.spawn(async move {
                    timeout(within, open.ask(Method::Unsubscribe.name(), params)).await
                });
            }
        }
    }
}

fn subscription(caller: &crate::ports::CallerInfo, uri: &str) -> Option<Target> {
    Target::read(Method::Subscribe, RawObject::default().with("uri", string(uri)), caller.server.as_deref())
        .ok()
}

impl Dispatcher {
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
        if session.listeners.lock().len() >= self.config.requests_per_session_max {
            return Err(RpcError::overloaded("requests_per_session", self.config.requests_per_session_max));
        }
        let (key, log, any_list) = (
            distinct_id(envelope).key,
            EventLog::new(0, Bounds::of_session(&self.config)),
            lists.first().copied(),
        );
        session.listeners.lock().insert(
            key.clone(),
            Listener { id: envelope.id.clone(), lists, uris: Vec::new(), log: log.clone() },
        );
        let listening = Listening(self.clone(), session.clone(), key.clone());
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
                && let Some(listener) = session.listeners.lock().get_mut(&key)
            {
                listener.uris.push(uri);
                agreed.set(RESOURCES, raw(&listener.uris));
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
        let Reply::Later(mut reader, call) = self.start_call(sender, distinct_id(envelope), target) else {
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
