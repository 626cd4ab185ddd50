//! Keeps `subscriptions/listen` open: once for changed lists, and once for each resource that the client has subscribed to.

use std::sync::Arc;

use only1mcp_domain::backoff::Backoff;
use serde_json::{Value, json};
use tokio::sync::oneshot;
use tokio::time::{Duration, sleep};
use tokio_util::sync::CancellationToken;

use super::ModernLink;
use crate::json::{CANCELLED, Kind, RawObject, raw};
use crate::protocol::modern::ACKNOWLEDGED;
use crate::upstream::handshake::{Offers, result_of};
use crate::upstream::{Inbound, SUBSCRIPTIONS_MAX, UpstreamError};

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(30));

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
            self.link_context.spawn(self.clone().listen(filter, None));
        }
    }

    /// Returns once the upstream has acknowledged the subscription.
    pub(super) async fn subscribe(self: &Arc<Self>, uri: String) -> Result<(), UpstreamError> {
        if self.kept().subscriptions.len() >= SUBSCRIPTIONS_MAX {
            return Err(UpstreamError::TooManySubscriptions);
        }
        let ((begun, acknowledged), ended) = (oneshot::channel(), CancellationToken::new());
        let guard = ended.clone().drop_guard();
        let listening = self.clone().listen(json!({"resourceSubscriptions": [&uri]}), Some(begun));
        self.link_context.spawn(ended.run_until_cancelled_owned(listening));
        acknowledged.await.unwrap_or(Err(UpstreamError::Closed))?;
        self.kept().subscriptions.insert(uri, guard);
        Ok(())
    }

    async fn listen(self: Arc<Self>, filter: Value, mut begun: Option<ListenAck>) {
        let (params, mut wait) = (RawObject::default().with("notifications", raw(&filter)), BACKOFF.first());
        let mut notify_client = |result| drop(begun.take().map(|begun| begun.send(result)));
        loop {
            let mut sent = self.send("subscriptions/listen", params.clone()).await;
            let end = loop {
                let message = match sent.exchange.next().await {
                    Inbound::Interim(message) => message,
                    Inbound::Answer(answer) => break result_of(&answer).err(),
                    Inbound::Failed(error) => break Some(error),
                };
                let Kind::Notification { method } = &message.kind else { continue };
                match method.as_str() {
                    ACKNOWLEDGED => {
                        wait = BACKOFF.first();
                        notify_client(Ok(()));
                    }
                    CANCELLED => break None,
                    _ => drop(self.link_context.unsolicited.send(message).await),
                }
            };
            drop(sent);
            notify_client(Err(end.unwrap_or(UpstreamError::Closed)));
            sleep(wait).await;
            wait = BACKOFF.after(wait);
        }
    }
}
