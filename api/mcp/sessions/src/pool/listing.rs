//! Gets one upstream's list without letting a client wait long. The request goes on in the background, the client gets
//! the last known list meanwhile, and is notified if the new one differs.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use only1mcp_domain::model::{SessionMode, Transport, Upstream};
use only1mcp_mcp_protocol::{ListKind, Listed};
use only1mcp_mcp_runtime::ms;
use only1mcp_mcp_upstreams::{Connection, MetadataCache, Retry, UpstreamError, UpstreamState, fetch};
use tokio::sync::SetOnce;
use tokio::time::{Duration, Instant, timeout, timeout_at};

use crate::pool::UpstreamPool;
use crate::pool::recovery::may_recover;
use crate::session::{Fetched, Listing, Session, Slot};

/// How long an upstream that is connected may take for a list.
const FETCH_WITHIN: Duration = Duration::from_secs(30);

impl UpstreamPool {
    pub async fn items(
        self: &Arc<Self>,
        upstream: &Arc<Upstream>,
        session: Option<&Arc<Session>>,
        kind: ListKind,
    ) -> Fetched {
        self.items_within(upstream, session, kind, Duration::ZERO).await
    }

    /// Returns how long a list of these upstreams waits for a process to start. It would hold up the lists of any others.
    pub fn start_patience(&self, upstreams: &[Arc<Upstream>]) -> Duration {
        match upstreams {
            [only] if matches!(only.transport, Transport::Stdio { .. }) => ms(self.config.sole_start_ms_max),
            _ => Duration::ZERO,
        }
    }

    /// Waits at least `patience` for a list that is not known.
    pub async fn items_within(
        self: &Arc<Self>,
        upstream: &Arc<Upstream>,
        session: Option<&Arc<Session>>,
        kind: ListKind,
        patience: Duration,
    ) -> Fetched {
        let slot = self.list_slot(upstream, session).ok_or(UpstreamError::NoSession)?;
        let fetched = self.items_of(&slot, session, kind, patience).await;
        let audience = session.map(|session| session.audience());
        if slot.is_listing && slot.is_closed() && slot.state.known.of(audience).asks_client() {
            // The upstream asked for a client meanwhile, so the shared result does not count.
            let own = self.slot(upstream, session).ok_or(UpstreamError::NoSession)?;
            return self.items_of(&own, session, kind, patience).await;
        }
        fetched
    }

    /// Returns the last list that the upstream gave to a client like this one, before any call.
    pub fn last_list(
        &self,
        upstream: &Arc<Upstream>,
        session: Option<&Arc<Session>>,
        kind: ListKind,
    ) -> Option<Arc<Listed>> {
        known_list(&self.upstream_state(upstream), session, kind)
    }

    async fn items_of(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        session: Option<&Arc<Session>>,
        kind: ListKind,
        patience: Duration,
    ) -> Fetched {
        if let Some(list) = slot.open_connection().and_then(|open| open.cached_list(kind, &self.config)) {
            return Ok(list);
        }
        let listing = self.listing(slot, session, kind);
        let until =
            if listing.is_known { listing.until } else { listing.until.max(listing.began + patience) };
        if timeout_at(until, listing.result.wait()).await.is_err() {
            listing.is_missed.store(true, Ordering::SeqCst);
        }
        // Read after the mark, so that the client gets the result or its announcement.
        if let Some(result) = listing.result.get() {
            return result.clone();
        }
        slot.state.known.everybody.set_late(kind, true);
        let is_starting =
            !slot.is_connected() && matches!(slot.state.upstream.transport, Transport::Stdio { .. });
        listing.known.clone().ok_or(if is_starting {
            UpstreamError::Starting
        } else {
            UpstreamError::TimedOut
        })
    }

    /// Waits longer than [`UpstreamPool::items`], and never returns a list that the upstream may have replaced.
    pub async fn current_list(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        session: Option<&Arc<Session>>,
        kind: ListKind,
    ) -> Option<Arc<Listed>> {
        let upstream = &slot.state.upstream;
        let is_down = slot.state.is_circuit_open();
        let leased = session.and_then(|session| session.leases.slot(&upstream.id));
        let is_process = matches!(upstream.transport, Transport::Stdio { .. });
        let mut connected_at = None;
        if !is_down
            && !slot.is_connected()
            && (is_process || leased.is_some_and(|shared| shared.is_connected()))
        {
            // The first call starts the session's process, which may take longer than a list is waited for.
            let connecting = Box::pin(self.connect(slot, session));
            if matches!(timeout(ms(upstream.call_timeout_ms), connecting).await, Ok(Err(_))) {
                return None;
            }
            connected_at = Some(Instant::now());
        }
        let listing = self.listing(slot, session, kind);
        let wait_ms = if is_down { self.config.known_list_ms_max } else { self.config.list_ms_max };
        timeout_at(connected_at.unwrap_or(listing.began) + ms(wait_ms), listing.result.wait())
            .await
            .ok()?
            .clone()
            .ok()
    }

    pub(super) async fn list_again(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        session: Option<&Arc<Session>>,
        kind: ListKind,
    ) -> Fetched {
        self.listing(slot, session, kind).result.wait().await.clone()
    }

    /// Returns the request that is under way, or begins one.
    fn listing(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        session: Option<&Arc<Session>>,
        kind: ListKind,
    ) -> Arc<Listing> {
        let mut listings = slot.listings.0.lock();
        let known = match listings.get(&kind).map(|last| (last, last.result.get())) {
            Some((running, None)) => return running.clone(),
            Some((_, Some(last))) => last.clone().ok(),
            // Resources are where a server lists its user's data, which no known list has.
            None if kind == ListKind::Resources
                && session.is_some_and(|session| self.has_data(&slot.state.upstream, session)) =>
            {
                None
            }
            None => known_list(&slot.state, session, kind),
        };
        let retry = match listings.get(&kind).and_then(|last| last.result.get()) {
            Some(Err(_)) => Retry::never(),
            Some(Ok(_)) | None => slot.state.request_retry(&self.config),
        };
        let has_listed = matches!(listings.get(&kind).and_then(|last| last.result.get()), Some(Ok(_)));
        let is_known = known.is_some() && (has_listed || known_for(&slot.state, session).has_own_list(kind));
        // Only a session's home node can notify it of the new list.
        let is_brief = (is_known && session.is_some()) || slot.state.known.everybody.is_late(kind);
        let until = Instant::now()
            + ms(if is_brief { self.config.known_list_ms_max } else { self.config.list_ms_max });
        let listing = Arc::new(Listing {
            known,
            is_known,
            until,
            began: Instant::now(),
            is_missed: AtomicBool::new(false),
            result: SetOnce::new(),
        });
        listings.insert(kind, listing.clone());
        self.lifecycle.tasks.spawn(self.clone().run_listing(
            listing.clone(),
            slot.clone(),
            session.cloned(),
            kind,
            retry,
        ));
        listing
    }

    /// Asks once more if a change was announced meanwhile, because a client that has heard of it joins this request.
    async fn fetch_current(&self, connection: &Connection, kind: ListKind) -> Fetched {
        let before = connection.changes.load(Ordering::Relaxed);
        let list = fetch(connection, kind, &self.config).await?;
        if connection.changes.load(Ordering::Relaxed) == before {
            return Ok(list);
        }
        connection.drop_cached_list(kind);
        fetch(connection, kind, &self.config).await
    }

    /// Lists change nothing, so they are asked for again even if a replica got the request.
    async fn fetch_from_any_replica(
        self: &Arc<Self>,
        slot: &Arc<Slot>,
        session: Option<&Arc<Session>>,
        kind: ListKind,
        mut retry: Retry,
    ) -> Fetched {
        let replicas = &slot.state.replicas;
        let mut attempts = replicas.iter().count();
        loop {
            let connection = self.connect(slot, session).await?;
            let list = replicas
                .unless_taken_out(&connection.replica, Box::pin(self.fetch_current(&connection, kind)));
            attempts = attempts.saturating_sub(1);
            match timeout(FETCH_WITHIN, list).await {
                Ok(Err(error)) if error.is_outage() && attempts > 0 && connection.leave_replica() => {}
                Ok(Err(error)) => connection.wait_to_retry(&mut retry, error).await?,
                Ok(list) => return list,
                Err(_) => {
                    slot.state.suspect();
                    return Err(UpstreamError::TimedOut);
                }
            }
        }
    }

    async fn run_listing(
        self: Arc<Self>,
        listing: Arc<Listing>,
        slot: Arc<Slot>,
        session: Option<Arc<Session>>,
        kind: ListKind,
        retry: Retry,
    ) {
        // Overlapping sessions would keep a listing connection for ever, and with it an outdated process.
        let is_old = |open: &Connection| open.opened_at.elapsed() >= ms(self.config.listing_age_ms_max);
        if slot.is_listing && slot.disconnect_if(is_old) {
            // A change between the two connections is announced by neither.
            listing.is_missed.store(true, Ordering::SeqCst);
        }
        let result = self.fetch_from_any_replica(&slot, session.as_ref(), kind, retry).await;
        if result.is_ok() {
            slot.state.known.everybody.set_late(kind, false);
        }
        // A process that hangs must not keep its lists from later sessions.
        slot.disconnect_if(|_| slot.is_listing && matches!(result, Err(UpstreamError::TimedOut)));
        let differs = !texts(result.as_deref().ok()).eq(texts(listing.known.as_deref()));
        let is_due = result.as_ref().is_err_and(may_recover);
        let _ = listing.result.set(result);
        if is_due {
            self.recover(&slot, &[kind]);
        }
        if differs && listing.is_missed.load(Ordering::SeqCst) {
            self.announce_change(&slot, &kind.changed_method());
        }
    }
}

fn known_list(state: &UpstreamState, session: Option<&Arc<Session>>, kind: ListKind) -> Option<Arc<Listed>> {
    known_for(state, session).list(kind)
}

fn known_for(state: &UpstreamState, session: Option<&Arc<Session>>) -> Arc<MetadataCache> {
    let client = session.filter(|_| state.upstream.session_mode == SessionMode::PerSession);
    state.known.of(client.map(|session| session.audience()))
}

fn texts(list: Option<&Listed>) -> impl Iterator<Item = &str> {
    list.into_iter().flat_map(|list| &list.items).map(|item| item.raw.get())
}
