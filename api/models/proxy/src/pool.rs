//! Chooses the order in which a request tries its targets, and the error that its client gets if all of them fail.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use axum::response::Response;
use only1mcp_domain::decide::ModelTarget;
use only1mcp_domain::hash::sha256;
use only1mcp_services::ModelCircuit;

use crate::attempt::Fallback;
use crate::exchange::Exchange;
use crate::headers::SHOULD_RETRY;
use crate::health::requested_pause;

/// An error without `Retry-After` is less useful than one with a time that the vendors' SDKs wait for, which is a minute.
const UNSTATED_PAUSE: Duration = Duration::from_secs(61);

/// The response of a failed attempt, with which the request would end.
pub(crate) struct Failed {
    pub(crate) response: Response,
    usefulness: Usefulness,
}

/// The greatest value says best whether and when to retry.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Usefulness {
    may_retry: bool,
    retry_after: Reverse<Duration>,
    is_suitable: bool,
}

impl Failed {
    pub(crate) fn new(response: Response, fallback: Fallback, now_ms: u64) -> Self {
        let headers = response.headers();
        let may_retry = match headers.get(SHOULD_RETRY) {
            Some(stated) => stated == "true",
            None => matches!(response.status().as_u16(), 408 | 429 | 500..),
        };
        let usefulness = Usefulness {
            may_retry,
            retry_after: Reverse(
                requested_pause(headers, now_ms).filter(|_| may_retry).unwrap_or(UNSTATED_PAUSE),
            ),
            is_suitable: fallback != Fallback::Unsuitable,
        };
        Self { response, usefulness }
    }

    pub(crate) fn may_retry(&self) -> bool {
        self.usefulness.may_retry
    }

    /// Of two equal errors, the preferred target's is kept.
    pub(crate) fn or_better(self, later: Self) -> Self {
        if later.usefulness > self.usefulness { later } else { self }
    }
}

/// Returns the time at which a target finishes a race that it wins in proportion to its weight. Each node computes the same,
/// and a change of one target moves only the sessions that it gains or loses.
/// Source: Schindelhauer and Schomaker, "Weighted distributed hash tables".
fn finish_time(session: &str, item: &str, weight: u32) -> f64 {
    let hash = sha256(&[session.as_bytes(), b"\n", item.as_bytes()])
        .0
        .first_chunk()
        .copied()
        .map_or(0, u32::from_be_bytes);
    -((f64::from(hash) + 1.0) / (f64::from(u32::MAX) + 2.0)).ln() / f64::from(weight)
}

impl Exchange {
    pub(crate) fn circuit(&self, target: &ModelTarget) -> Arc<ModelCircuit> {
        self.service.gateway.model_circuit(&target.upstream, &target.model.name)
    }

    /// Orders targets by priority and weight, after the one that has this conversation in its cache.
    pub(crate) fn order(&self, targets: &mut [ModelTarget]) {
        let caller = &self.caller;
        let session =
            if caller.agent_session.is_empty() { caller.request_id.as_str() } else { &caller.agent_session };
        // Positive floats sort like their bits.
        targets.sort_by_cached_key(|target| {
            (target.rank.priority, finish_time(session, &target.item, target.rank.weight).to_bits())
        });
        let turns = targets
            .iter()
            .enumerate()
            .filter_map(|(at, target)| Some((self.last_turn_at(target)?, Reverse(at))));
        if let Some(through_last) = turns.max().and_then(|(_, Reverse(at))| targets.get_mut(..=at)) {
            through_last.rotate_right(1);
        }
    }

    /// Removes the next target to try. Those that are avoided come last, and one that does not answer is not worth waiting
    /// for if the client `can_retry`.
    pub(crate) fn take_next(&self, rest: &mut Vec<ModelTarget>, can_retry: bool) -> Option<ModelTarget> {
        // Token counting records no result, so it must not take a circuit's trial.
        let admits = |circuit: &ModelCircuit| {
            if self.endpoint.counts() { circuit.pause_left().is_zero() } else { circuit.admits_call() }
        };
        let available = rest.iter().position(|target| admits(&self.circuit(target)));
        let soonest = || {
            let circuits = rest.iter().map(|target| self.circuit(target));
            let waits =
                circuits.enumerate().map(|(at, circuit)| (circuit.is_silent(), circuit.pause_left(), at));
            waits.min().filter(|(is_silent, ..)| !(*is_silent && can_retry)).map(|(.., at)| at)
        };
        let at = available.or_else(soonest)?;
        Some(rest.remove(at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sessions_are_shared_by_weight_and_stay_when_another_target_leaves() {
        let winner = |session: u32, targets: &[(&'static str, u32)]| {
            let time =
                |(item, weight): &&(&str, u32)| finish_time(&session.to_string(), item, *weight).to_bits();
            targets.iter().min_by_key(time).unwrap().0
        };
        let all = [("a", 6), ("b", 3), ("c", 1)];
        for (item, weight) in all {
            let won = (0..10_000).filter(|session| winner(*session, &all) == item).count();
            assert!(won.abs_diff(weight as usize * 1_000) < 150, "{item}: {won}");
        }
        assert!((0..1_000).all(|session| [winner(session, &all[..2]), "c"].contains(&winner(session, &all))));
    }
}
