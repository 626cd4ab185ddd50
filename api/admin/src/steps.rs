//! Proposes the commands of a request that takes many log entries, such as a repair or an import.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Instant, sleep};

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::{self, AdminError};
use crate::ports::View;
use crate::statements::step_deadline;

impl Core {
    /// Authorizes and proposes one command, and returns how it was applied.
    pub(crate) async fn propose_step(
        &self,
        call: &AdminCall,
        view: &View,
        command: Command,
    ) -> Result<Result<Outcome, Rejection>, AdminError> {
        self.authorize_command(call, view, &command)?;
        let id = self.random_id();
        let entry = &Entry {
            actor: self.actor_in_context(call, view),
            command_id: Some(id),
            request_digest: Sha3::digest(id.0),
            ..Entry::of_node(self.ports.cluster.node(), TimestampMs(self.ports.host.now_ms()), command)
        };
        let attempt = || async move {
            self.ports
                .cluster
                .propose(entry.clone(), step_deadline())
                .await
                .map_err(|failure| error::proposal(failure, id))
        };
        Ok(repeating(attempt).await?.outcome)
    }
}

/// Repeats a step for as long as a change of leader may take.
pub(crate) async fn repeating<T, F: Future<Output = Result<T, AdminError>>>(
    attempt: impl Fn() -> F,
) -> Result<T, AdminError> {
    let deadline = step_deadline();
    loop {
        let error = match attempt().await {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };
        sleep(error.retry_after().filter(|_| Instant::now() < deadline).ok_or(error)?).await;
    }
}
