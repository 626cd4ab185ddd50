//! Restores what clients rely on without sending requests: subscriptions, and notifications of changed lists. Whatever
//! they may have missed meanwhile is announced as changed.

use std::sync::{Arc, Weak};

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use only1mcp_domain::model::Transport;
use only1mcp_mcp_protocol::ListKind;
use only1mcp_mcp_protocol::json::{Message, RawObject, notification, string};
use only1mcp_mcp_upstreams::{Connection, Retry, UpstreamError};
use tokio::time::{Duration, Instant};

use crate::pool::UpstreamPool;
use crate::pool::relay::{may_follow, notification_out};
use crate::session::{Recovery, Session, Slot};

/// The longest pause after an error that is unlikely to pass.
const RARE_RETRY: Duration = Duration::from_secs(30);

/// Whether the upstream may come back without the caller's help. A firewall or an ingress controller can answer anything.
pub(super) fn may_recover(error: &UpstreamError) -> bool {
    !error.concerns_one_caller()
}

impl UpstreamPool {
    /// Reconnects in the background, and then announces the lists of `kinds`.
    pub fn recover(self: &Arc<Self>, slot: &Arc<Slot>, kinds: &[ListKind]) {
        let mut due = slot.recovery.due.lock();
        if due.is_empty() && !kinds.is_empty() {
            let recovering = self.clone().run_recovery(Arc::downgrade(slot), slot.recovery.clone());
            self.lifecycle.tasks.spawn(slot.closed().run_until_cancelled_owned(recovering));
        }
        due.extend(kinds);
    }

    /// Boxed, because a connection that it opens may start the next recovery.
    fn run_recovery(self: Arc<Self>, slot: Weak<Slot>, recovery: Arc<Recovery>) -> BoxFuture<'static, ()> {
        async move {
            let mut backoff = recovery.backoff.lock().await;
            let (retry, ended_at) = backoff.get_or_insert_with(|| (Retry::endless(), Instant::now()));
            retry.reset_if_lasted(*ended_at);
            let (began, mut least) = (Instant::now(), Duration::ZERO);
            while !recovery.due.lock().is_empty() && retry.pause(least).await {
                let Some(slot) = slot.upgrade() else { return };
                least = match self.restore(&slot).await {
                    Ok(()) => Duration::ZERO,
                    Err(error) if error.is_transient() => error.retry_after(),
                    Err(error) if may_recover(&error) => RARE_RETRY.min(began.elapsed() / 4),
                    Err(error) => {
                        self.give_up(&slot, &slot.subscriptions(), &error);
                        let due = std::mem::take(&mut *recovery.due.lock());
                        due.iter().for_each(|kind| self.announce_change(&slot, &kind.changed_method()));
                        Duration::ZERO
                    }
                };
            }
            *ended_at = Instant::now();
        }
        .boxed()
    }

    /// Does nothing while nobody would notice.
    async fn restore(self: &Arc<Self>, slot: &Arc<Slot>) -> Result<(), UpstreamError> {
        let (sessions, failed) = (self.sessions_on(slot), slot.listings.failed());
        let reader = sessions.iter().find(|session| session.has_reader());
        // A process that has ended changes no list, and is not started again for that.
        let is_process = matches!(slot.state.upstream.transport, Transport::Stdio { .. });
        let is_needed = slot.open_connection().is_some()
            || !slot.subscriptions().is_empty()
            || (reader.is_some() && (!is_process || !failed.is_empty()));
        if !is_needed {
            return Ok(());
        }
        let session = reader.or(sessions.first()).filter(|_| slot.is_listing || slot.owner().is_some());
        self.connect(slot, session).await?;
        let due = slot.recovery.due.lock().clone();
        let mut result = Ok(());
        for kind in due {
            if failed.contains(&kind)
                && let Some(error) = self.list_again(slot, session, kind).await.err().filter(may_recover)
            {
                result = Err(error);
            } else if slot.open_connection().is_some() {
                slot.recovery.due.lock().remove(&kind);
                self.announce_change(slot, &kind.changed_method());
            }
        }
        result
    }

    /// Sends the session's subscriptions over a new connection, until that ends.
    pub(crate) async fn subscribe_again(
        &self,
        slot: &Weak<Slot>,
        connection: &Weak<Connection>,
        uris: Vec<String>,
    ) {
        for uri in uris {
            let (Some(slot), Some(connection)) = (slot.upgrade(), connection.upgrade()) else { return };
            let Some(session) = slot.owner().and_then(Weak::upgrade) else { return };
            // INVARIANT: P4
            if !slot.subscriptions().contains(&uri) || !may_follow(self, &session, &connection, &uri) {
                continue;
            }
            let params = RawObject::default().with("uri", string(&uri));
            let result =
                connection.ask_with(Retry::for_work(&self.config), "resources/subscribe", &params).await;
            if !connection.is_usable() {
                return;
            }
            self.announce_update(&session, &connection, &uri);
            if let Err(error) = result {
                self.give_up(&slot, &[uri], &error);
            }
        }
    }

    /// Announces what a gap in a stream may have held: the update of `uri`, or else any change.
    pub(super) fn close_gap(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        connection: &Arc<Connection>,
        uri: Option<String>,
    ) {
        let kinds =
            ListKind::ALL.into_iter().filter(|kind| uri.is_none() && connection.offers.announces(*kind));
        let kinds: Vec<_> = kinds.collect();
        kinds.iter().for_each(|kind| connection.drop_cached_list(*kind));
        self.recover(slot, &kinds);
        if let Some(session) = slot.owner().and_then(Weak::upgrade) {
            for known in
                slot.subscriptions().iter().filter(|known| uri.as_ref().is_none_or(|uri| uri == *known))
            {
                self.announce_update(&session, connection, known);
            }
        }
    }

    fn announce_update(&self, session: &Arc<Session>, connection: &Arc<Connection>, uri: &str) {
        let params = RawObject::default().with("uri", string(uri)).to_raw();
        if let Some(updated) =
            Message::of_line(notification("notifications/resources/updated", Some(params)).to_line())
            && let Some(line) = notification_out(self, Some(session), connection, updated, None)
        {
            session.notify_client(line);
        }
    }

    /// Notifies the client that subscriptions no longer work. They are tried again on the next connection.
    fn give_up(&self, slot: &Slot, uris: &[String], error: &UpstreamError) {
        let upstream = &slot.state.upstream.id;
        tracing::debug!(%upstream, %error, "a connection to an upstream cannot be restored");
        let Some(session) = slot.owner().and_then(Weak::upgrade).filter(|_| !uris.is_empty()) else { return };
        // Without the upstream's words, which no inspection rule has seen.
        let text = format!("upstream {upstream} has ended a resource subscription; subscribe again");
        let params = RawObject::default()
            .with("level", string("error"))
            .with("logger", string("only1mcp"))
            .with("data", string(&text));
        session.notify_client(notification("notifications/message", Some(params.to_raw())).to_line());
        session.listeners.end_subscribed();
    }

    /// Returns the sessions that get their lists from `slot`.
    pub(super) fn sessions_on(&self, slot: &Arc<Slot>) -> Vec<Arc<Session>> {
        match slot.owner() {
            Some(owner) => owner.upgrade().into_iter().collect(),
            None if slot.is_listing => self.sessions_listing_on(slot),
            None => self.sessions_sharing(&slot.state.upstream),
        }
    }
}
