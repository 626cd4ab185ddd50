//! Unsolicited messages of an upstream: those on its listening stream, and those on a process's single stream that do
//! not say to which call they belong.

use std::pin::pin;
use std::sync::{Arc, Weak};

use futures_util::stream::{StreamExt as _, poll_fn};
use only1mcp_domain::model::{SessionMode, Upstream};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::config::ms;
use crate::inspection::{CallInspection, SUBJECTS_NOT_RECORDED, contents, decline, inspect_interim};
use crate::json::{Kind, Message, RawObject, notification, string};
use crate::mask::{hides_data, without_data};
use crate::pool::relay::{Outgoing, may_follow, notification_out, reject_server_request, request_out};
use crate::pool::{ActiveCall, Slot, UpstreamPool};
use crate::protocol::{ListKind, expose_name};
use crate::session::Session;
use crate::upstream::{Connection, number_of};

/// Handles the unsolicited messages of one connection until it closes.
pub(crate) async fn handle_unsolicited(
    pool: Arc<UpstreamPool>,
    slot: Weak<Slot>,
    connection: Weak<Connection>,
    mut unsolicited: mpsc::Receiver<Message>,
) {
    send_subscriptions(&pool, &slot, &connection).await;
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
            () = handle_message(&pool, session.as_ref(), &slot, &connection, message) => {}
            () = connection.closed() => break,
        }
    }
    resume_subscriptions(&pool, &slot, &connection).await;
}

/// Reopens a lost upstream session so that the client's subscriptions continue. Needed if the session was lost while no
/// call was running.
async fn resume_subscriptions(pool: &Arc<UpstreamPool>, slot: &Weak<Slot>, connection: &Weak<Connection>) {
    let (Some(slot), Some(connection)) = (slot.upgrade(), connection.upgrade()) else { return };
    let Some(session) = slot.owner().and_then(Weak::upgrade) else { return };
    let is_lost = !connection.is_usable();
    // An upstream that loses every session immediately must not be reconnected to in a loop.
    let has_lasted = connection.opened_at.elapsed() >= ms(pool.config.session_reopen_ms_min);
    drop(connection);
    if is_lost && has_lasted && !slot.subscriptions().is_empty() {
        pool.reopen(slot, session).await;
    }
}

/// Sends the session's log level over a new connection.
pub(crate) async fn send_log_level(pool: &UpstreamPool, slot: &Weak<Slot>, connection: &Connection) {
    let level = slot.upgrade().and_then(|slot| slot.owner()?.upgrade()?.log_level());
    if let Some(level) = level.filter(|_| connection.offers.logging) {
        let params = RawObject::default().with("level", level);
        // An upstream that does not answer must still get its calls.
        let _ =
            timeout(ms(pool.config.list_ms_max), connection.ask("logging/setLevel", params.to_raw())).await;
    }
}

/// Sends the session's subscriptions over a new connection.
async fn send_subscriptions(pool: &UpstreamPool, slot: &Weak<Slot>, connection: &Weak<Connection>) {
    let (Some(slot), Some(connection)) = (slot.upgrade(), connection.upgrade()) else { return };
    let within = ms(pool.config.list_ms_max);
    for uri in slot.subscriptions() {
        // INVARIANT: P4
        let session = slot.owner().and_then(Weak::upgrade);
        if session.is_some_and(|session| !may_follow(pool, &session, &connection, &uri)) {
            continue;
        }
        let params = RawObject::default().with("uri", string(&uri));
        let subscribed = timeout(within, connection.ask("resources/subscribe", params.to_raw())).await;
        if !matches!(subscribed, Ok(Ok(_))) {
            tracing::debug!(upstream = %connection.upstream.id, "a subscription was lost with its connection");
        }
    }
}

async fn handle_message(
    pool: &Arc<UpstreamPool>,
    session: Option<&Arc<Session>>,
    slot: &Arc<Slot>,
    connection: &Arc<Connection>,
    message: Message,
) {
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
    let rules = pool.deliveries.admission.rules_for(&session.caller, &any_item);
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
        decline(connection, &message, SUBJECTS_NOT_RECORDED).await;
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
        let sessions = match slot.owner() {
            Some(owner) => owner.upgrade().into_iter().collect(),
            None if slot.is_listing => self.sessions_listing_on(slot),
            None => return self.announce_shared_change(&slot.state.upstream, method),
        };
        let line = notification(method, None).to_line();
        sessions.iter().for_each(|session| session.notify_client(line.clone()));
    }

    /// Announces changed lists of a shared upstream to every session that may use it. The notification is written by
    /// the gateway, because the upstream's own may contain data of one of its callers.
    /// INVARIANT: P7
    pub(crate) fn announce_shared_change(&self, upstream: &Upstream, method: &str) {
        if let Some(lists) = self.replicated_shared_slot(upstream).and_then(|slot| slot.open_connection()) {
            ListKind::changed_by(method).iter().for_each(|kind| lists.drop_cached_list(*kind));
        }
        let line = notification(method, None).to_line();
        for session in self.store.sessions.all() {
            let seen = self.directory.upstream(&session.caller.tenant, &upstream.id);
            let same = seen.is_some_and(|seen| {
                seen.tenant == upstream.tenant && seen.session_mode == SessionMode::SharedStateless
            });
            if same {
                session.notify_client(line.clone());
            }
        }
    }
}
