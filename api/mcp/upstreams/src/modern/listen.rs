//! Keeps `subscriptions/listen` open: once for changed lists, and once for each resource that the client has subscribed to.

use std::sync::Arc;

use only1mcp_mcp_protocol::json::{CANCELLED, Kind, RawObject, raw};
use only1mcp_mcp_protocol::modern::ACKNOWLEDGED;
use only1mcp_mcp_runtime::SUBSCRIPTIONS_MAX;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::ModernLink;
use super::channel::Channel;
use crate::error::UpstreamError;
use crate::exchange::{Inbound, report_gap, result_of};
use crate::handshake::Offers;
use crate::retry::Retry;

type ListenAck = oneshot::Sender<Result<(), UpstreamError>>;

impl ModernLink {
    pub(super) fn listen_for_changes(self: &Arc<Self>, offers: &Offers) {
        let Offers {
            announces_tools: tools, announces_prompts: prompts, announces_resources: resources, ..
        } = *offers;
        if tools || prompts || resources {
            let filter = json!({
                "toolsListChanged": tools,
                "promptsListChanged": prompts,
                "resourcesListChanged": resources,
            });
            self.link_context.spawn(self.clone().listen(filter, None, None));
        }
    }

    /// Returns once the upstream has acknowledged the subscription.
    pub(super) async fn subscribe(self: &Arc<Self>, uri: String) -> Result<(), UpstreamError> {
        if self.kept().subscriptions.len() >= SUBSCRIPTIONS_MAX {
            return Err(UpstreamError::TooManySubscriptions);
        }
        let ((begun, acknowledged), ended) = (oneshot::channel(), CancellationToken::new());
        let guard = ended.clone().drop_guard();
        let listening =
            self.clone().listen(json!({"resourceSubscriptions": [&uri]}), Some(uri.clone()), Some(begun));
        self.link_context.spawn(ended.run_until_cancelled_owned(listening));
        acknowledged.await.unwrap_or(Err(UpstreamError::Closed))?;
        self.kept().subscriptions.insert(uri, guard);
        Ok(())
    }

    async fn listen(self: Arc<Self>, filter: Value, uri: Option<String>, mut begun: Option<ListenAck>) {
        let params = RawObject::default().with("notifications", raw(&filter));
        let mut notify_client = |result| drop(begun.take().map(|begun| begun.send(result)));
        let (mut retry, mut has_gap, mut has_listened) = (Retry::endless(), false, false);
        loop {
            let (mut sent, began) = (self.send("subscriptions/listen", params.clone()).await, Instant::now());
            let mut is_open = false;
            let end = loop {
                let message = match sent.exchange.next().await {
                    Inbound::Interim(message) => message,
                    Inbound::Answer(answer) => break result_of(&answer).err(),
                    Inbound::Failed(error) => break Some(error),
                };
                let Kind::Notification { method } = &message.kind else { continue };
                match method.as_str() {
                    ACKNOWLEDGED => {
                        has_listened = true;
                        notify_client(Ok(()));
                        is_open = true;
                        if std::mem::take(&mut has_gap) {
                            report_gap(&self.link_context.unsolicited, uri.as_deref()).await;
                        }
                    }
                    CANCELLED => break None,
                    _ => drop(self.link_context.unsolicited.send(message).await),
                }
            };
            drop(sent);
            let error = end.unwrap_or(UpstreamError::Closed);
            // The upstream has changed. The next connection subscribes again, or notifies the client.
            if let Channel::Http(http) = &self.carrier
                && has_listened
                && !error.is_transient()
            {
                return http.wire.session_lost.cancel();
            }
            notify_client(Err(error.clone()));
            retry.reset_if_lasted(began);
            has_gap |= !is_open || !retry.is_flapping();
            retry.pause(error.retry_after()).await;
        }
    }
}
