//! Starts a process that may be installing its server. It starts alone, and outlasts the caller that needed it: a launcher
//! that is killed halfway leaves a broken installation.

use std::sync::Arc;

use only1mcp_mcp_runtime::ms;
use only1mcp_sandbox::Turn;
use tokio::sync::oneshot;
use tokio::time::{Duration, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::connector::Connector;
use crate::error::UpstreamError;
use crate::handshake::InitializeParams;
use crate::link::{ReadyLink, StartedLink};
use crate::state::UpstreamState;

const RECORD_CHECK_INTERVAL: Duration = Duration::from_millis(500);
const STILL_STARTING: &str = "its process did not answer in time, and may still be installing the server";

/// Installs or updates the server in the upstream's own directory, if that is due. Its users' directories link to it.
pub(crate) async fn install(state: &Arc<UpstreamState>, connector: &Connector) -> Result<(), UpstreamError> {
    let Some(turn) = wait_for_turn(state, connector).await? else { return Ok(()) };
    if !turn.may_install() {
        turn.answered().await;
        return Ok(());
    }
    connector.wait_for_saves(&state.upstream, None, false).await;
    let closed = connector.stop.child_token();
    let ends_process = closed.clone().drop_guard();
    let ready = start_alone(state, connector, &InitializeParams::plain(None), turn, closed).await?;
    drop(ends_process);
    // Some servers cannot run twice.
    if let Some(process) = ready.process {
        process.ended_by_itself().await;
    }
    Ok(())
}

pub(crate) async fn wait_for_turn(
    state: &UpstreamState,
    connector: &Connector,
) -> Result<Option<Turn>, UpstreamError> {
    let turn =
        timeout(ms(connector.config.process_start_ms_max), connector.access.start_turn(&state.upstream));
    turn.await.map_err(|_| still_starting(None))
}

fn still_starting(stderr: Option<String>) -> UpstreamError {
    UpstreamError::Program { why: STILL_STARTING.to_owned(), stderr }
}

pub(crate) async fn start_alone(
    state: &Arc<UpstreamState>,
    connector: &Connector,
    initialize: &InitializeParams,
    turn: Turn,
    closed: CancellationToken,
) -> Result<ReadyLink, UpstreamError> {
    let within = ms(connector.config.process_start_ms_max);
    let own = connector.stop.child_token();
    let started = StartedLink::new(&state.profile, state.replicas.first(), connector, None, own.clone())?;
    let (process, is_installed, (answer, answered)) =
        (started.process(), turn.is_installed(), oneshot::channel());
    let alone = SoleStart {
        state: state.clone(),
        connector: connector.clone(),
        initialize: initialize.clone(),
        within: if is_installed { within } else { ms(connector.config.installation_ms_max) },
        own,
        closed: closed.clone(),
    };
    connector.tasks.spawn(alone.run(started, turn, answer));
    tokio::select! {
        ready = answered => ready.unwrap_or(Err(UpstreamError::Closed)),
        () = closed.cancelled() => Err(UpstreamError::Closed),
        () = sleep(within), if !is_installed => Err(still_starting(process.and_then(|process| process.printed()))),
    }
}

struct SoleStart {
    state: Arc<UpstreamState>,
    connector: Connector,
    initialize: InitializeParams,
    within: Duration,
    /// Ends the process.
    own: CancellationToken,
    /// The caller's token, which counts only after the handshake.
    closed: CancellationToken,
}

impl SoleStart {
    async fn run(
        self,
        started: StartedLink,
        turn: Turn,
        answer: oneshot::Sender<Result<ReadyLink, UpstreamError>>,
    ) {
        let _ends_process = self.own.clone().drop_guard();
        match answer.send(self.handshake(started, turn).await) {
            Ok(()) => {
                self.own.run_until_cancelled(self.closed.cancelled()).await;
            }
            Err(Ok(_)) => self.state.succeeded(),
            Err(Err(UpstreamError::Closed)) => {}
            Err(Err(error)) => self.state.handshake_failed(&error),
        }
    }

    async fn handshake(&self, started: StartedLink, turn: Turn) -> Result<ReadyLink, UpstreamError> {
        let process = started.process();
        let ready = tokio::select! {
            ready = Box::pin(started.handshake(&self.connector, &self.initialize, self.within)) => ready,
            () = self.record_changed() => Err(UpstreamError::Closed),
        };
        if ready.is_ok() {
            turn.answered().await;
        } else if let Some(process) = process
            && process.ended_by_itself().await
        {
            turn.failed();
        }
        ready
    }

    async fn record_changed(&self) {
        if self.state.is_unsaved {
            return self.closed.cancelled().await;
        }
        loop {
            sleep(RECORD_CHECK_INTERVAL).await;
            if !self.connector.access.is_current(&self.state.upstream) {
                return;
            }
        }
    }
}
