//! Decoded events, and the search for them across pages.

use only1mcp_domain::audit::{self, AuditEvent};
use only1mcp_domain::erasable;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::model::CallPart;
use only1mcp_proto::admin as pb;
use tonic::Status;

use crate::{AdminClient, PAGE_SIZE, Pager};

#[derive(Debug, thiserror::Error)]
pub enum AuditError {
    #[error("{}", .0.message())]
    Api(#[from] Status),
    #[error("there is no such {0} in this tenant's trail: name another with --tenant")]
    NotFound(&'static str),
    #[error("{0}")]
    Other(String),
}

impl AuditError {
    pub(super) fn other(text: &str) -> Self {
        Self::Other(text.to_owned())
    }

    pub(super) fn incomplete() -> Self {
        Self::other("the node's answer is incomplete")
    }
}

/// An event whose content the caller may read.
#[derive(Clone, Debug)]
pub struct Event {
    pub index: u64,
    /// Decoded from the bytes that the chain covers. Only its erasable texts are as the server decrypted them.
    pub content: AuditEvent,
    /// As the server sent it, with the hashes and the decrypted personal data.
    pub record: pb::AuditRecord,
}

fn copy_decrypted(content: &mut AuditEvent, opened: &only1mcp_proto::model::AuditEvent) {
    let details =
        content.details.iter_mut().zip(&opened.details).map(|((_, own), shown)| (own, &shown.value));
    let before = content.before_state.iter_mut().zip(&opened.before_state);
    let after = content.after_state.iter_mut().zip(&opened.after_state);
    let after = after.chain(content.diff.iter_mut().zip(&opened.diff));
    let item = std::iter::once(&mut content.resource.id).zip(opened.resource.as_ref().map(|shown| &shown.id));
    for (own, shown) in details.chain(before).chain(item).chain(after).filter(|(own, _)| erasable::is_in(own))
    {
        own.clone_from(shown);
    }
}

impl Event {
    pub fn decode(record: pb::AuditRecord) -> Result<Self, AuditError> {
        let sealed = record.sealed.as_ref().ok_or_else(AuditError::incomplete)?;
        let index = sealed.index;
        let mut content = audit::decode(&sealed.canonical)
            .map_err(|error| AuditError::Other(format!("event {index} cannot be read: {error}")))?;
        if let Some(opened) = &record.event {
            copy_decrypted(&mut content, opened);
        }
        Ok(Self { index, content, record })
    }

    /// Whether it is the admission or the refusal of a call.
    pub fn decides_call(&self) -> bool {
        matches!(
            self.content.action.as_str(),
            "tools/call" | "models/call" | "prompts/get" | "resources/read"
        )
    }

    /// Returns a detail, or an empty text.
    pub fn detail(&self, name: &str) -> &str {
        self.content.detail(name).unwrap_or_default()
    }

    /// Returns the id of the key that the actor used, or an empty text.
    pub fn key(&self) -> &str {
        self.content.actor.via.strip_prefix("key:").unwrap_or_default()
    }

    /// Returns when the last recording of the admitted call expires; `None` if nothing of it was to be recorded.
    pub fn recorded_until_ms(&self) -> Option<u64> {
        CallPart::ALL.into_iter().filter_map(|part| self.detail(part.detail()).parse().ok()).max()
    }

    /// Returns the id of the event's call, or an empty text.
    pub fn call(&self) -> String {
        self.content.field("call").into_owned()
    }
}

/// Reads a hash of a response.
pub fn digest(bytes: &[u8]) -> Result<Digest, AuditError> {
    bytes
        .try_into()
        .map(Digest)
        .map_err(|_| AuditError::other("the node's response contains an invalid hash"))
}

/// Reads page after page, until `limit` events are found.
pub async fn find(
    client: &AdminClient,
    filter: pb::AuditFilter,
    oldest_first: bool,
    limit: usize,
) -> Result<Vec<Event>, AuditError> {
    let (mut events, mut pager) = (Vec::new(), Pager::new());
    while let Some(page_token) = pager.next_token() {
        let request = pb::QueryAuditRequest {
            consistency: client.consistency(),
            filter: Some(filter.clone()),
            oldest_first,
            page_size: u32::try_from(limit - events.len()).map_or(PAGE_SIZE, |left| left.min(PAGE_SIZE)),
            page_token,
            ..Default::default()
        };
        let page = pager.advance(client.call_once(request).await?);
        for record in page.records {
            events.push(Event::decode(record)?);
        }
        if events.len() >= limit {
            break;
        }
    }
    Ok(events)
}

/// Returns the event that admitted or refused the request with this call id or decision id. Decisions have no index, so
/// the search for an old or unknown one takes long.
pub async fn find_call(client: &AdminClient, tenant: &str, id: &str) -> Result<Option<Event>, AuditError> {
    // Refusals come before admissions, because there are far fewer.
    for (field, kind) in
        [("call", "AccessGranted"), ("decision", "AccessDenied"), ("decision", "AccessGranted"), ("call", "")]
    {
        let fields = [(field.to_owned(), id.to_ascii_lowercase())].into();
        let filter = pb::AuditFilter {
            tenant: tenant.to_owned(),
            kind: kind.to_owned(),
            fields,
            ..Default::default()
        };
        if let Some(event) = Box::pin(find(client, filter, false, 1)).await?.pop() {
            return Ok(Some(event));
        }
    }
    Ok(None)
}
