//! Reports the usage of a running call, which is charged if the node crashes.

use std::pin::pin;

use only1mcp_model_wire::UsageReader;
use only1mcp_pipeline::CallHandle;
use only1mcp_pipeline::ports::ReportedUsage;
use parking_lot::Mutex;
use tokio::time::{Duration, Instant, timeout_at};

/// The interval is a quarter of the call's age, within these bounds. A shorter call reports nothing.
const INTERVAL_MIN: Duration = Duration::from_millis(50);
const INTERVAL_MAX: Duration = Duration::from_millis(500);

pub(crate) struct Checkpoints {
    call: CallHandle,
    started: Instant,
    /// When the next one is due, and whether the last one had the provider's own count of the input.
    next: Mutex<(Instant, bool)>,
}

impl Checkpoints {
    pub(crate) fn new(call: CallHandle) -> Self {
        let started = Instant::now();
        Self { call, started, next: Mutex::new((started + INTERVAL_MIN, false)) }
    }

    /// Waits for `work`, and meanwhile reports `used` whenever that is due.
    pub(crate) async fn during<T>(
        &self,
        work: impl Future<Output = T>,
        reader: &UsageReader,
        used: impl Fn() -> ReportedUsage,
    ) -> T {
        let (mut work, knows_input) = (pin!(work), reader.knows_input());
        loop {
            let (now, (due, knew_input)) = (Instant::now(), *self.next.lock());
            let due = if knows_input && !knew_input { self.started + INTERVAL_MIN } else { due };
            if now >= due {
                self.call.checkpoint(&used());
                let interval = ((now - self.started) / 4).clamp(INTERVAL_MIN, INTERVAL_MAX);
                *self.next.lock() = (now + interval, knows_input);
            } else if let Ok(output) = timeout_at(due, &mut work).await {
                return output;
            }
        }
    }

    /// Reports the final usage, because the checks before the settlement can take seconds.
    pub(crate) fn finish(&self, used: &ReportedUsage) {
        if self.started.elapsed() >= INTERVAL_MIN {
            self.call.checkpoint(used);
        }
    }
}
