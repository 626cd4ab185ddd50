//! Exchanges on behalf of a client. They start with a permit from the pipeline, and only the pipeline can unwrap their
//! messages. INVARIANT: P2

use std::marker::PhantomData;
use std::sync::Arc;

use futures_util::FutureExt as _;
use http::HeaderMap;
use only1mcp_mcp_protocol::json::{Kind, Line, Message, RawObject, SendState};
use only1mcp_pipeline::held::{Final, Held, Interim, Later};
use only1mcp_pipeline::{FollowUpPermit, SendPermit};
use tokio_util::task::TaskTracker;

use crate::connection::affinity::Affinity;
use crate::connection::state::Connection;
use crate::connection::task::Reconnect;
use crate::error::UpstreamError;
use crate::exchange::{Exchange, Inbound, error_code};

/// `I` and `A` are the kinds of [`Held`] for its interim messages and its answer.
pub struct HeldExchange<I, A>(Exchange, SendState, PhantomData<(I, A)>);

pub enum Received<I, A> {
    Interim(Held<Message, I>),
    Answer { message: Held<Message, A>, has_result: bool, error_code: Option<i64> },
    Failed(UpstreamError),
}

impl Connection {
    /// Sends a call whose id is `id`.
    pub fn call(
        &self,
        _: SendPermit<'_>,
        id: u64,
        line: Line,
        headers: HeaderMap,
    ) -> impl Future<Output = HeldExchange<Interim, Final>> {
        let state = line.send_state.clone();
        self.exchange(id, line, headers).map(|exchange| HeldExchange::new(exchange, state))
    }

    /// Sends a request about an earlier call.
    pub async fn follow_up(
        &self,
        _: FollowUpPermit,
        method: &str,
        params: &RawObject,
        affinity: &Affinity,
    ) -> HeldExchange<Later, Later> {
        let sent = SendState::tracked();
        if let Some(cookies) = sent.cookies() {
            cookies.restore(&affinity.cookies);
        }
        HeldExchange::new(self.request(method, params, sent.clone()).await, sent)
    }
}

impl<I, A> HeldExchange<I, A> {
    fn new(exchange: Exchange, state: SendState) -> Self {
        Self(exchange, state, PhantomData)
    }

    /// If the answer is a task, runs `on_task` and waits for the task's result.
    pub fn through_task<F: Future<Output = ()> + Send>(
        self,
        connection: (Arc<Connection>, Reconnect),
        tasks: TaskTracker,
        on_task: impl FnOnce(String) -> F + Send + 'static,
    ) -> Self {
        Self::new(self.0.through_task(connection, tasks, self.1.clone(), on_task), self.1)
    }

    pub async fn next(&mut self) -> Received<I, A> {
        match self.0.next().await {
            Inbound::Interim(message) => {
                // A log message is no evidence of work: servers log rejections too.
                if matches!(message.kind, Kind::Request { .. })
                    || message.method() == "notifications/progress"
                {
                    self.1.started();
                }
                Received::Interim(Held::new(message))
            }
            Inbound::Answer(message) => {
                let has_result = message.object.source("result").is_some();
                let error_code = if has_result { None } else { error_code(&message) };
                Received::Answer { message: Held::new(message), has_result, error_code }
            }
            Inbound::Failed(error) => Received::Failed(error),
        }
    }
}
