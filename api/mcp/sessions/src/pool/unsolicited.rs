//! Unsolicited messages of an upstream: those on its listening stream, and those on a process's single stream that do
//! not say to which call they belong.

use std::future::pending;
use std::pin::pin;
use std::sync::{Arc, Weak};

use futures_util::FutureExt as _;
use futures_util::stream::{StreamExt as _, poll_fn};
use only1mcp_domain::model::{SessionMode, Upstream};
use only1mcp_mcp_protocol::json::{Kind, Message, notification};
use only1mcp_mcp_protocol::{ListKind, contents, expose_name};
use only1mcp_mcp_upstreams::{Connection, GAP, number_of};
use only1mcp_pipeline::CallInspection;
use tokio::sync::mpsc;

use crate::inspection::{SUBJECTS_NOT_RECORDED, inspect_interim};
use crate::masks::{hides_data, without_data};
use crate::pool::UpstreamPool;
use crate::pool::relay::{Outgoing, notification_out, reject_server_request, request_out};
use crate::session::{ActiveCall, Session, Slot};

/// Serves one connection until it closes. `uris` are the subscriptions of the slot's earlier connection.
pub(crate) async fn serve_connection(
    pool: Arc<UpstreamPool>,
    slot: Weak<Slot>,
    connection: Weak<Connection>,
    unsolicited: mpsc::Receiver<Message>,
    uris: Vec<String>,
) {
    let Some(ended) = connection.upgrade().map(|connection| connection.ended()) else { return };
    let keep_subscribed = async {
        let subscribing = pool.subscribe_again(&slot, &connection, uris).then(|()| pending());
        let is_lost = tokio::select! {
            is_lost = ended => is_lost,
            never = Box::pin(subscribing) => never,
        };
        // A connection that the gateway has released is gone, whereas its slot still holds a broken one.
        if let Some(slot) =
            slot.upgrade().filter(|slot| !slot.is_closed() && (is_lost || connection.strong_count() > 0))
        {
            pool.recover(&slot, &ListKind::ANNOUNCED);
        }
    };
    tokio::join!(keep_subscribed, handle_unsolicited(&pool, &slot, &connection, unsolicited));
}

async fn handle_unsolicited(
    pool: &Arc<UpstreamPool>,
    slot: &Weak<Slot>,
    connection: &Weak<Connection>,
    mut unsolicited: mpsc::Receiver<Message>,
) {
    let Some(closed) = connection.upgrade().map(|connection| connection.closed()) else { return };
    let mut messages = pin!(poll_fn(|context| unsolicited.poll_recv(context)).take_until(closed));
    while let Some(message) = messages.next().await {
        let (Some(slot), Some(connection)) = (slot.upgrade(), connection.upgrade()) else { return };
        let session = match slot.owner() {
            Some(session) => match session.upgrade() {
                Some(session) => Some(session),
                None => return,
            },
            None => None,
        };
        tokio::select! {
            () = handle_message(pool, session.as_ref(), &slot, &connection, message) => {}
            () = connection.closed() => break,
        }
    }
}

/// Sends the session's log level over a new connection.
pub(crate) async fn send_log_level(slot: &Weak<Slot>, connection: &Connection) {
    if let Some(level) = slot.upgrade().and_then(|slot| slot.owner()?.upgrade()?.log_level()) {
        connection.set_log_level(level).await;
    }
}

async fn handle_message(
    pool: &Arc<UpstreamPool>,
    session: Option<&Arc<Session>>,
    slot: &Arc<Slot>,
    connection: &Arc<Connection>,
    message: Message,
) {
    if message.method() == GAP {
        return pool.close_gap(slot, connection, message.params().and_then(|params| params.text("uri")));
    }
    if let Some(call) = call_with_progress_token(slot, &message) {
        call.silence.interrupt();
        // INVARIANT: P2
        if all_sealed(pool, std::slice::from_ref(&call)).await
            && let Some(message) = without_data(hides_data(call.admitted.masks()), connection, message).await
            && let Some(inspected) =
                inspect_interim(call.admitted.inspection(), connection, message.clone()).await
            && call.admitted.record_message_subjects(&contents(&message)).await
            && let Some(message) =
                notification_out(pool, session, connection, inspected, call.progress.as_deref())
        {
            call.sink.push(message);
        }
        return;
    }
    if let Some(session) = session {
        session.tasks.wait_for_creation(&connection.upstream.id, &message).await;
    }
    let Ok(origins) = pool.deliveries.release_of_task(session, connection, &message).await else { return };
    let Some(message) = without_data(slot.may_be_masked(&message), connection, message).await else { return };
    let checked = Box::pin(check_unattributed(pool, session, slot, connection, message)).await;
    let Some(message) = checked else { return };
    let asks_for_roots = message.method() == "roots/list";
    let outgoing = match &message.kind {
        Kind::Request { method, .. } if slot.is_listing && method != "ping" => {
            return pool.stop_sharing(slot, connection);
        }
        Kind::Request { .. } => request_out(session, connection, message, None).await,
        Kind::Notification { method } if session.is_none() => {
            let changed = ListKind::changed_by(method);
            changed.iter().for_each(|kind| connection.drop_cached_list(*kind));
            // INVARIANT: P2 (a call of any tenant may have changed the list).
            let all = pool.replicated_shared_slot(&connection.upstream).unwrap_or_else(|| slot.clone());
            if !changed.is_empty() && all_sealed(pool, &all.active_on_all_replicas()).await {
                pool.announce_change(slot, method);
            }
            None
        }
        Kind::Notification { .. } => notification_out(pool, session, connection, message, None)
            .map(|message| Outgoing { message, server_request: None }),
        Kind::Response { .. } => None,
    };
    // Messages of a shared upstream are for no particular client.
    let (Some(outgoing), Some(session)) = (outgoing, session) else { return };
    // INVARIANT: P2 (any call in flight here may have caused it: it waits for the admissions of all of them).
    let active = slot.active();
    if !all_sealed(pool, &active).await {
        if let Some(number) = outgoing.server_request {
            reject_server_request(session, number).await;
        }
        return;
    }
    // The calls of an implied session may be those of different clients. One that is being asked reads nothing meanwhile,
    // and the newest is the least likely to be.
    let through_call = if session.is_implied() {
        active.last().filter(|_| outgoing.server_request.is_some() || active.len() == 1)
    } else {
        active.first()
    };
    if through_call.is_some_and(|call| call.sink.push_from(outgoing.message.clone(), &origins)) {
        return;
    }
    match outgoing.server_request.filter(|_| session.is_implied()) {
        Some(_) if asks_for_roots => drop(slot.hold_question(Some(outgoing.message))),
        Some(number) => reject_server_request(session, number).await,
        None => session.notify_client_from(outgoing.message, &origins),
    }
}

/// A message that names no call may belong to any call so far, so it passes the inspection rules and declarations of them
/// all, and the rules that cover the whole upstream.
async fn check_unattributed(
    pool: &UpstreamPool,
    session: Option<&Arc<Session>>,
    slot: &Slot,
    connection: &Connection,
    original: Message,
) -> Option<Message> {
    // What a shared upstream sends reaches no client.
    let Some(session) = session else { return Some(original) };
    let calls: Vec<_> = slot.active().into_iter().map(|call| call.admitted).collect();
    let any_item = expose_name(&connection.upstream.id, "*");
    let rules = pool.deliveries.rules_for(&session.caller, &any_item);
    let general =
        pool.deliveries.pipeline.inspection_outside(&calls, &session.caller, &any_item, rules).await?;
    let running: Vec<&CallInspection> =
        calls.iter().filter_map(|call| call.inspection()).chain([&general]).collect();
    let mut message = original.clone();
    let earlier = slot.earlier_rules.besides(&running);
    for inspection in running {
        message = inspect_interim(Some(inspection), connection, message).await?;
    }
    for inspection in earlier {
        message = inspect_interim(Some(&*inspection), connection, message).await?;
    }
    if !slot.earlier_rules.record_subjects(&calls, || contents(&original)).await {
        connection.decline(&message, SUBJECTS_NOT_RECORDED).await;
        return None;
    }
    Some(message)
}

/// Returns the call to which a progress notification belongs. Some servers report progress on their listening stream.
fn call_with_progress_token(slot: &Slot, message: &Message) -> Option<ActiveCall> {
    let Kind::Notification { method } = &message.kind else { return None };
    if method != "notifications/progress" {
        return None;
    }
    let token = message.params()?.get("progressToken").and_then(number_of)?;
    slot.active().into_iter().find(|call| call.request == token)
}

async fn all_sealed(pool: &UpstreamPool, active: &[ActiveCall]) -> bool {
    for call in active {
        if !pool.deliveries.pipeline.wait_for_seal(&call.admitted).await {
            return false;
        }
    }
    true
}

impl UpstreamPool {
    /// Announces a changed list to the sessions that get it from `slot`.
    pub(super) fn announce_change(&self, slot: &Arc<Slot>, method: &str) {
        if slot.owner().is_none() && !slot.is_listing {
            return self.announce_shared_change(&slot.state.upstream, method);
        }
        let line = notification(method, None).to_line();
        self.sessions_on(slot).iter().for_each(|session| session.notify_client(line.clone()));
    }

    /// Announces changed lists of a shared upstream to every session that may use it. The notification is written by
    /// the gateway, because the upstream's own may contain data of one of its callers.
    /// INVARIANT: P7
    pub(crate) fn announce_shared_change(&self, upstream: &Upstream, method: &str) {
        if let Some(lists) = self.replicated_shared_slot(upstream).and_then(|slot| slot.open_connection()) {
            ListKind::changed_by(method).iter().for_each(|kind| lists.drop_cached_list(*kind));
        }
        let line = notification(method, None).to_line();
        self.sessions_sharing(upstream).iter().for_each(|session| session.notify_client(line.clone()));
    }

    pub(super) fn sessions_sharing(&self, upstream: &Upstream) -> Vec<Arc<Session>> {
        let mut sessions = self.store.sessions.all();
        sessions.retain(|session| {
            self.directory.upstream(&session.caller.tenant, &upstream.id).is_some_and(|seen| {
                seen.tenant == upstream.tenant && seen.session_mode == SessionMode::SharedStateless
            })
        });
        sessions
    }
}
