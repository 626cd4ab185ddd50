//! Starts a link and does its handshake.

use std::sync::Arc;

use only1mcp_domain::model::Transport;
use only1mcp_mcp_runtime::ms;
use tokio_util::sync::CancellationToken;

use crate::balance::Replica;
use crate::connector::Connector;
use crate::error::UpstreamError;
use crate::handshake::InitializeParams;
use crate::install::{start_alone, wait_for_turn};
use crate::link::{ReadyLink, StartedLink};
use crate::state::UpstreamState;

pub(super) async fn launch(
    state: &Arc<UpstreamState>,
    replica: &Replica,
    connector: &Connector,
    initialize: &InitializeParams,
    closed: CancellationToken,
) -> Result<ReadyLink, UpstreamError> {
    let is_process = matches!(state.upstream.transport, Transport::Stdio { .. });
    let within =
        ms(if is_process { connector.config.process_start_ms_max } else { connector.config.connect_ms_max });
    if let Some(home) = &initialize.home {
        let process = closed.run_until_cancelled(Box::pin(home.start(state, connector, &closed))).await;
        let started = StartedLink::of_process(process.ok_or(UpstreamError::Closed)??, connector, closed);
        return Box::pin(started.handshake(connector, initialize, within)).await;
    }
    if is_process {
        let saved = connector.wait_for_saves(&state.upstream, None, false);
        closed.run_until_cancelled(saved).await.ok_or(UpstreamError::Closed)?;
    }
    if let Some(spare) = state.take_spare(connector) {
        return Box::pin(spare.ending_with(closed).handshake(connector, initialize, within)).await;
    }
    let turn = if is_process {
        closed.run_until_cancelled(wait_for_turn(state, connector)).await.ok_or(UpstreamError::Closed)??
    } else {
        None
    };
    let Some(turn) = turn else {
        let started =
            StartedLink::new(&state.profile, replica, connector, initialize.caller.clone(), closed)?;
        return Box::pin(started.handshake(connector, initialize, within)).await;
    };
    start_alone(state, connector, initialize, turn, closed).await
}
