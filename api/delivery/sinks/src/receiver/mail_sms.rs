//! Notifications by email and SMS, through the tenant's senders. An unreachable recipient does not delay the others.

use futures_util::future::join_all;
use http::{Request, Response, StatusCode};
use only1mcp_domain::model::Sender;
use only1mcp_senders::{Attachment, Mail, MailClient, SendError, Sms};
use tokio::time::{Duration, timeout};

use super::Connector;
use crate::attempt::{AttemptResult, Failure, Outgoing};
use crate::form::{Notice, cut};

const RECIPIENT_TIMEOUT: Duration = Duration::from_secs(12);
/// How long a partly delivered notification is retried for the remaining recipients.
const PARTIAL_RETRY_MS: u64 = 2 * 60_000;

pub(super) async fn notify(link: &Connector, notice: Notice, files: &[Attachment<'_>]) -> AttemptResult {
    let kind = &link.sink.r#type;
    let sender = link.shared.port.state().sender(&link.sink.tenant, kind).cloned();
    let (sender, notice) =
        (&sender.ok_or_else(|| format!("needs a sender `{kind}` in its tenant"))?, &notice);
    let token = access_token(link, sender).await.map_err(|error| error.to_string())?;
    let token = token.as_deref();
    // After a refusal, several notifications can be unfinished at once.
    let prefix = &format!("{} {} {} ", notice.key, notice.step.name(), notice.at_ms);
    let tries = link.sink.to.iter().map(|to| async move {
        let entry = format!("{prefix}{to}");
        if !link.memory().done.contains(&entry) {
            let tried = timeout(RECIPIENT_TIMEOUT, one(link, (sender, token), to, notice, files)).await;
            tried.map_err(|_| SendError::Unavailable("the service takes too long".to_owned()))??;
            link.memory().done.insert(entry);
        }
        Ok(())
    });
    let is_old = notice.at_ms + PARTIAL_RETRY_MS < link.now_ms();
    for (at, tried) in join_all(tries).await.into_iter().enumerate() {
        let has_somebody = link.memory().done.iter().any(|entry| entry.starts_with(prefix));
        match tried {
            Ok(()) => {}
            Err(SendError::Refused(why)) if has_somebody => {
                link.remark(format!("recipient {}: {why}", at + 1))
            }
            Err(SendError::Unavailable(why)) if has_somebody && is_old => {
                link.remark(format!("recipient {}: {why}", at + 1))
            }
            Err(SendError::Refused(why)) => return Err(Failure { status: 400, ..why.into() }),
            Err(SendError::Unavailable(why)) => return Err(why.into()),
        }
    }
    link.memory().done.retain(|entry| !entry.starts_with(prefix));
    Ok(())
}

async fn access_token(link: &Connector, sender: &Sender) -> Result<Option<String>, SendError> {
    let Sender { token_url, client_id, password: client_secret, scope, .. } = sender;
    if token_url.is_empty() {
        return Ok(None);
    }
    let request = MailClient { token_url, client_id, client_secret, scope }.request()?;
    MailClient::access_token(&exchange(link, request).await?).map(Some)
}

async fn one(
    link: &Connector,
    (sender, access_token): (&Sender, Option<&str>),
    to: &str,
    notice: &Notice,
    files: &[Attachment<'_>],
) -> Result<(), SendError> {
    let Sender { url, certificate_authority: authority, user, password, from, .. } = sender;
    if sender.id.as_str() == Sender::MAIL {
        return Mail { url, authority, user, password, access_token, from }
            .send_with(to, cut(&notice.title, 500), &notice.text, files)
            .await;
    }
    let request = Sms { url, account: user, token: password, from }.request(to, &notice.title)?;
    Sms::outcome(&exchange(link, request).await?)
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
