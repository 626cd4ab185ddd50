//! Notifications by email and SMS, through the tenant's senders. Each recipient gets a message of its own.

use futures_util::{StreamExt as _, stream};
use http::{Request, Response, StatusCode};
use only1mcp_cluster::ReportFile;
use only1mcp_domain::audit::event_digest;
use only1mcp_domain::model::Sender;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_senders::{
    Attachment, CONNECT_TIMEOUT, CONNECTIONS_MAX, Letter, Mail, MailClient, QUICK_RETRY_PAUSES, SendError,
    Sms,
};
use tokio::time::{Duration, sleep, timeout};

use super::Connector;
use super::recipients::Recipients;
use crate::attempt::{AttemptResult, Outgoing, REQUEST_TIMEOUT};
use crate::batch::Item;
use crate::form::{Notice, cut};

/// An SMS has no id by which the service could discard a duplicate, so a slow answer is awaited.
const SMS_TIMEOUT: Duration = Duration::from_mins(1);

pub(super) struct Message {
    /// Unique within the sink, and derived from replicated data alone, so that it is the same on every node.
    pub(super) id: String,
    pub(super) notice: Notice,
    pub(super) files: Vec<ReportFile>,
    pub(super) is_test: bool,
}

/// Sends for a test or a reconciliation. Regular delivery is in `backlog.rs`.
pub(super) async fn send(link: &Connector, items: &[Item]) -> AttemptResult {
    for item in items {
        let recipients = Message::of_event(link, item)?.send_with_retries(link).await;
        if !recipients.has_reached_any() {
            return Err(recipients.failure());
        }
        link.remark_unreached(&recipients);
    }
    Ok(())
}

impl Message {
    pub(super) fn of_event(link: &Connector, item: &Item) -> AttemptResult<Self> {
        let notice = Notice::of(&item.event).ok_or("takes notices alone")?.with_names(link);
        Ok(Self {
            id: item.sealed.hash.to_string(),
            notice,
            files: Vec::new(),
            is_test: item.sealed.index.0 == 0,
        })
    }

    /// For deliveries whose result somebody waits for. A test is not retried.
    pub(super) async fn send_with_retries(&self, link: &Connector) -> Recipients {
        let mut recipients = Recipients::new(link.sink.to.len());
        self.send_to_pending(link, &mut recipients).await;
        for pause in QUICK_RETRY_PAUSES {
            if self.is_test || recipients.is_refused() || recipients.pending().is_empty() {
                break;
            }
            sleep(pause).await;
            self.send_to_pending(link, &mut recipients).await;
        }
        recipients
    }

    pub(super) async fn send_to_pending(&self, link: &Connector, recipients: &mut Recipients) {
        for (position, sent) in self.send(link, recipients.pending()).await {
            recipients.record(position, sent, link.now_ms());
        }
    }

    /// Makes one attempt for each of these positions in the sink's `to`.
    pub(super) async fn send(
        &self,
        link: &Connector,
        positions: Vec<usize>,
    ) -> Vec<(usize, Result<(), SendError>)> {
        // A sender that cannot be used says nothing about a recipient, so its failure is never permanent.
        let account = &Box::pin(account(link)).await.map_err(SendError::Unavailable);
        let mut attempts = Vec::new();
        for (position, to) in link.sink.to.iter().enumerate() {
            if positions.contains(&position) {
                attempts.push(Box::pin(self.attempt(link, account, position, to)));
            }
        }
        // No more wait for a connection than can have one, so that other sinks get their turn in between.
        stream::iter(attempts).buffer_unordered(CONNECTIONS_MAX).collect().await
    }

    async fn attempt(
        &self,
        link: &Connector,
        account: &Result<(Sender, Option<String>), SendError>,
        position: usize,
        to: &str,
    ) -> (usize, Result<(), SendError>) {
        let sent = match account {
            Ok((sender, token)) if sender.id.as_str() == Sender::MAIL => {
                self.mail(link, sender, token.as_deref(), to).await
            }
            Ok((sender, _)) => self.sms(link, sender, to).await,
            Err(error) => Err(error.clone()),
        };
        (position, sent)
    }

    async fn mail(
        &self,
        link: &Connector,
        sender: &Sender,
        access_token: Option<&str>,
        to: &str,
    ) -> Result<(), SendError> {
        let Sender { url, certificate_authority: authority, user, password, from, .. } = sender;
        let connector = &only1mcp_outbound::Connector::new(CONNECT_TIMEOUT).on_behalf_of(link.requester());
        let cluster = link.shared.port.state().cluster.as_ref().map(|cluster| cluster.id).unwrap_or_default();
        let identity = format!("{cluster} {} {} {} {to}", link.sink.tenant, link.sink.id, self.id);
        let attachments: Vec<_> = self.files.iter().map(attachment).collect();
        let letter = Letter {
            id: event_digest(identity.as_bytes()).0.first_chunk().copied().unwrap_or_default(),
            to,
            subject: cut(&self.notice.title, 500),
            text: &self.notice.text,
            attachments: &attachments,
            is_interactive: self.is_test,
        };
        Mail { url, authority, user, password, access_token, from, connector }.send(&letter).await
    }

    async fn sms(&self, link: &Connector, sender: &Sender, to: &str) -> Result<(), SendError> {
        let Sender { url, user: account, password: token, from, .. } = sender;
        let request = Sms { url, account, token, from }.request(to, &self.notice.title)?;
        let response = timeout(SMS_TIMEOUT, exchange(link, request)).await;
        Sms::outcome(
            &response.map_err(|_| SendError::Unconfirmed("the SMS service takes too long".to_owned()))??,
        )
    }
}

fn attachment(file: &ReportFile) -> Attachment<'_> {
    Attachment { name: &file.name, media_type: file.media_type, content: &file.content }
}

/// Returns the tenant's sender, and its access token if it uses one.
async fn account(link: &Connector) -> Result<(Sender, Option<String>), String> {
    let kind = &link.sink.r#type;
    let sender = link.shared.port.state().sender(&link.sink.tenant, kind).cloned();
    let sender = sender.ok_or_else(|| format!("needs a sender `{kind}` in its tenant"))?;
    sender.ensure_resolved()?;
    let token = timeout(REQUEST_TIMEOUT, access_token(link, &sender)).await;
    let token = token.map_err(|_| "the token endpoint takes too long")?.map_err(|error| error.to_string())?;
    Ok((sender, token))
}

async fn access_token(link: &Connector, sender: &Sender) -> Result<Option<String>, SendError> {
    let Sender { token_url, client_id, password: client_secret, scope, .. } = sender;
    if token_url.is_empty() {
        return Ok(None);
    }
    let send = |request| async move { exchange(link, request).await.map_err(|error| error.to_string()) };
    Box::pin(MailClient { token_url, client_id, client_secret, scope }.access_token(send)).await.map(Some)
}

async fn exchange(link: &Connector, request: Request<Vec<u8>>) -> Result<Response<Vec<u8>>, SendError> {
    let (head, body) = request.into_parts();
    let request = Outgoing { body: body.into(), ..Outgoing::new(head.method, &head.uri.to_string()) };
    let request = head.headers.iter().fold(request, |request, (name, value)| {
        request.header(name.as_str(), value.to_str().unwrap_or_default())
    });
    let (status, body) = match link.fetch(request).await {
        Ok(body) => (StatusCode::OK, body),
        Err(failure) => (
            StatusCode::from_u16(failure.status).map_err(|_| SendError::Unavailable(failure.why))?,
            failure.body,
        ),
    };
    let mut answer = Response::new(body.to_vec());
    *answer.status_mut() = status;
    Ok(answer)
}
