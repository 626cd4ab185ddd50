//! Limits the CPU time of all builds to what calls leave over. Units: percent of one CPU.
//!
//! Builds give way only where they await. A thread of low priority would be preempted anywhere, also while it holds a lock
//! that `apply` needs, and it would starve under sustained load.
// INVARIANT: P7

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Poll, ready};

use parking_lot::Mutex;
use tokio::time::{Duration, Instant, Sleep, sleep_until};

use super::scheduler::Host;
use crate::supervisor::catch;

const CPU: u32 = 100;
/// Heartbeats and probes stay below this load.
const IDLE_LOAD: u32 = 3;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
/// The least work between two pauses, which timers could not make shorter.
const STEP_MIN: Duration = Duration::from_millis(1);
/// A longer step has mostly waited, for example for the archive.
const STEP_MAX: Duration = Duration::from_millis(100);
/// How often the backlog is compared with the previous one.
const TREND_INTERVAL: Duration = Duration::from_secs(10);
/// Builds get a tenth of the machine at any load, and up to this many while their backlog grows.
const TENTHS_MAX: u32 = 5;

pub(super) struct Pacer {
    host: Arc<dyn Host>,
    state: Mutex<State>,
}

struct State {
    sampled_at: Instant,
    busy: Duration,
    load: u32,
    compared_at: Instant,
    backlog: u64,
    tenths: u32,
    /// When the work so far is paid for. Builds queue up behind it, so they take turns.
    paid_at: Instant,
}

/// Calls keep one CPU, so that they need not wait for a step to end, and twice what they use.
fn allowance(cpus: u32, load: u32, tenths: u32) -> u32 {
    let all = cpus.max(1).saturating_mul(CPU);
    if load < IDLE_LOAD {
        return all;
    }
    (all - CPU).saturating_sub(load.saturating_mul(2)).max(all / 10 * tenths)
}

impl Pacer {
    pub fn new(host: Arc<dyn Host>) -> Self {
        let (now, busy) = (Instant::now(), host.busy());
        let state =
            State { sampled_at: now, busy, load: 0, compared_at: now, backlog: 0, tenths: 1, paid_at: now };
        Self { host, state: Mutex::new(state) }
    }

    fn allowance(&self, state: &mut State) -> u32 {
        let elapsed = state.sampled_at.elapsed();
        if elapsed >= SAMPLE_INTERVAL {
            let busy = self.host.busy();
            let load = busy.saturating_sub(state.busy).as_micros() * u128::from(CPU) / elapsed.as_micros();
            // It rises at once and falls gradually, because calls come in bursts.
            state.load = u32::try_from(load).unwrap_or(u32::MAX).max(state.load / 2);
            (state.sampled_at, state.busy) = (Instant::now(), busy);
        }
        allowance(self.host.cpus(), state.load, state.tenths)
    }

    /// Returns the number of CPUs that builds may use now, rounded up.
    pub fn cpus(&self) -> usize {
        usize::try_from(self.allowance(&mut self.state.lock()).div_ceil(CPU)).unwrap_or(1)
    }

    /// Adapts the guaranteed share to the number of pending units.
    pub fn follow(&self, backlog: u64) {
        let mut state = self.state.lock();
        if backlog == 0 {
            (state.backlog, state.tenths) = (0, 1);
        } else if state.compared_at.elapsed() >= TREND_INTERVAL {
            if state.backlog > 0 && backlog > state.backlog {
                state.tenths = TENTHS_MAX.min(state.tenths + 1);
            }
            (state.compared_at, state.backlog) = (Instant::now(), backlog);
        }
    }

    /// Accounts for a step that has just ended. Returns the end of the pause that follows it, if any.
    fn charge(&self, step: Duration) -> Option<Instant> {
        let (mut state, now, step) = (self.state.lock(), Instant::now(), step.min(STEP_MAX));
        let allowance = self.allowance(&mut state);
        if state.load < IDLE_LOAD {
            return None;
        }
        // Timers fire late, and the next step may make up for that.
        let began = now.checked_sub(step + STEP_MIN).unwrap_or(now);
        state.paid_at = state.paid_at.max(began) + step * CPU / allowance;
        Some(state.paid_at).filter(|paid_at| *paid_at > now)
    }
}

/// Runs `work` with pauses, and turns its panic into an error. Its waits count as work, because another thread or the disk
/// is then busy for it.
pub(super) async fn paced<T>(pacer: Option<&Pacer>, mut work: super::Answer<'_, T>) -> Result<T, String> {
    let (mut began, mut pause, mut result) = (Instant::now(), None::<Pin<Box<Sleep>>>, None);
    poll_fn(move |context| {
        loop {
            if let Some(pacer) = pacer
                && pause.is_none()
                && (result.is_some() || began.elapsed() >= STEP_MIN)
            {
                pause = pacer.charge(began.elapsed()).map(|until| Box::pin(sleep_until(until)));
                if pause.is_none() {
                    // A call may be waiting for this CPU.
                    std::thread::yield_now();
                }
                began = Instant::now();
            }
            if let Some(sleep) = &mut pause {
                ready!(sleep.as_mut().poll(context));
                (began, pause) = (Instant::now(), None);
            }
            if let Some(result) = result.take() {
                return Poll::Ready(result);
            }
            result = Some(match catch(|| work.as_mut().poll(context)) {
                Ok(polled) => ready!(polled),
                // Without the message, which can quote personal data.
                Err(_) => Err("the work panicked".to_owned()),
            });
        }
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allowance_falls_with_the_load_down_to_the_guaranteed_share() {
        assert_eq!([0, 2, 3, 30, 200].map(|load| allowance(2, load, 1)), [200, 200, 94, 40, 20]);
        assert_eq!([0, 100, 1_600].map(|load| allowance(16, load, 1)), [1_600, 1_300, 160]);
        assert_eq!(allowance(1, u32::MAX, TENTHS_MAX), 50);
    }
}
