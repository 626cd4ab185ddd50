//! Queries events by filter, in pages. Events up to a head never change, so a page token needs only the log index and
//! the range that is left.

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_proto::admin as pb;
use prost::Message as _;

use super::admission_search::{AdmissionSearch, PausedSearch};
use super::filter::{Filter, Match};
use super::read_record::{filter_text, record_trail_read};
use super::scan;
use crate::audit_event::{decode_event, full_record};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::hex;
use crate::page::{Cursor, filter_digest, page_size};
use crate::ports::View;

/// Events that one page examines. A page may hold fewer matches than asked for; its token continues after the last
/// event examined.
const LOOKED_AT_MAX: usize = 20_000;
/// Bytes of events in one page, below what a gRPC message may hold by default.
const PAGE_BYTES_MAX: usize = 3 << 20;

/// The range that is left to look at, both ends inclusive; empty when `from > to`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct IndexRange {
    from: u64,
    to: u64,
}

impl IndexRange {
    /// Index of the event to examine next.
    fn next(self, reverse: bool) -> u64 {
        if reverse { self.to } else { self.from }
    }
}

pub(crate) async fn query(
    core: &Core,
    call: &AdminCall,
    message: pb::QueryAuditRequest,
) -> Result<pb::QueryAuditResponse, AdminError> {
    let requested = message.filter.clone().unwrap_or_default();
    let filter = Filter::parse(call, &requested)?;
    let size = page_size(message.page_size)?;
    let view = core.read(call, message.consistency, &filter.trail.authority()).await?;
    let digest =
        filter_digest(call, &[&hex::encode(&requested.encode_to_vec()), &message.oldest_first.to_string()]);
    let reverse = !message.oldest_first;
    let (mut left, read_to) = if message.page_token.is_empty() {
        let head = view.state.chain.index.0;
        let to = if requested.to_index == 0 { head } else { requested.to_index.min(head) };
        (IndexRange { from: requested.from_index.max(1), to }, None)
    } else {
        parse_position(&Cursor::open(&message.page_token, &view, digest)?.after)?
    };
    let mut search =
        AdmissionSearch::new(read_to.map(|read_to| PausedSearch { event: left.next(reverse), read_to }));
    let mut paused_at = None;
    let mut records = Vec::new();
    let (mut looked_at, mut bytes) = (0, 0);
    let mut full = false;
    while left.from <= left.to && !full && looked_at < LOOKED_AT_MAX {
        let events = scan(core, left.from, left.to, reverse).await?;
        if events.is_empty() {
            return Err(AdminError::AuditUnreadable);
        }
        // Unreadable events are in the node's log, and `VerifyAudit` names them.
        let events: Vec<_> = events.iter().map(|sealed| (sealed, decode_event(sealed))).collect();
        events.iter().for_each(|(sealed, event)| search.note(sealed, event.as_ref()));
        for (sealed, event) in &events {
            if let Some(event) = event {
                if filter.is_past(event, reverse) {
                    left = IndexRange { from: 1, to: 0 };
                    break;
                }
                match filter.matches(core, &mut search, (sealed.index.0, event)).await? {
                    Match::Yes => {
                        let record = full_record(core, sealed, event);
                        bytes += record.encoded_len();
                        records.push(record);
                    }
                    Match::No => {}
                    Match::Undecided(paused) => {
                        (paused_at, full) = (Some(paused.read_to), true);
                        break;
                    }
                }
            }
            looked_at += 1;
            if reverse {
                left.to = sealed.index.0.saturating_sub(1)
            } else {
                left.from = sealed.index.0 + 1
            }
            full = records.len() == size || bytes > PAGE_BYTES_MAX;
            if full {
                break;
            }
        }
    }
    let found = records.len() as u64;
    record_trail_read(core, call, AuditReadKind::Query, &filter.trail, filter_text(&requested), found)?;
    let next_page_token =
        if left.from <= left.to { next_token(&view, (left, paused_at), digest) } else { String::new() };
    Ok(pb::QueryAuditResponse { read: core.read_info(&view), records, next_page_token, knows_fields: true })
}

fn next_token(view: &View, left: (IndexRange, Option<u64>), digest: [u8; 16]) -> String {
    Cursor { log_index: view.state.last_applied, after: format_position(left) }
        .seal(view, digest)
        .unwrap_or_default()
}

/// Formats the range that is left. If the search for the next event's call is unfinished, the lowest index that it has
/// read follows.
fn format_position((left, read_to): (IndexRange, Option<u64>)) -> String {
    let read_to = read_to.map(|read_to| format!("-{read_to}")).unwrap_or_default();
    format!("{}-{}{read_to}", left.from, left.to)
}

/// Parses what [`format_position`] writes.
fn parse_position(text: &str) -> Result<(IndexRange, Option<u64>), AdminError> {
    let numbers: Result<Vec<u64>, _> = text.split('-').map(str::parse).collect();
    match numbers.as_deref() {
        Ok(&[from, to]) => Ok((IndexRange { from, to }, None)),
        Ok(&[from, to, read_to]) => Ok((IndexRange { from, to }, Some(read_to))),
        Ok(_) | Err(_) => Err(AdminError::PageTokenInvalid),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn position_round_trips_through_text() {
        let range = IndexRange { from: 3, to: 70 };
        for (left, text) in [((range, None), "3-70"), ((range, Some(12)), "3-70-12")] {
            assert_eq!((format_position(left).as_str(), parse_position(text)), (text, Ok(left)));
        }
        for bad in ["", "3", "3-", "3-70-12-1", "a-b"] {
            assert_eq!(parse_position(bad), Err(AdminError::PageTokenInvalid), "{bad}");
        }
    }
}
