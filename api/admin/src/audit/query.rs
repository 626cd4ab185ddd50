//! Queries events by filter, in pages. Events up to a head never change, so a page token needs only the log index and
//! the range that is left.

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::hex;
use only1mcp_domain::model::Permission;
use only1mcp_index::Span;
use only1mcp_proto::admin as pb;
use prost::Message as _;
use tokio::time::{Duration, Instant};

use super::admission_search::{AdmissionSearch, PausedSearch};
use super::filter::{Filter, Match};
use super::read_record::{filter_text, record_trail_read};
use super::search::Search;
use super::{Candidates, scan};
use crate::audit_event::{decode_event_borrowed, decode_in_order, full_record};
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::{Cursor, filter_digest, page_size};
use crate::ports::View;

/// Events that one page examines; skipped segments count too. A page may hold fewer matches than asked for; its token
/// continues after the last event examined or skipped.
const LOOKED_AT_MAX: usize = 20_000;
/// Bytes of events in one page, below what a gRPC message may hold by default.
const PAGE_BYTES_MAX: usize = 3 << 20;
/// The longest search that a request can ask for.
const SEARCH_MS_MAX: u32 = 5_000;
/// A longer search is a long read. A shorter one stays possible while exports and backups take all places.
const SHORT_SEARCH_MS_MAX: u32 = 250;

pub(crate) async fn query(
    core: &Core,
    call: &AdminCall,
    message: pb::QueryAuditRequest,
) -> Result<pb::QueryAuditResponse, AdminError> {
    let requested = message.filter.clone().unwrap_or_default();
    let filter = Filter::parse(call, &requested)?;
    let size = page_size(message.page_size)?;
    if message.search_ms > SEARCH_MS_MAX {
        return Err(AdminError::invalid("search_ms", format!("at most {SEARCH_MS_MAX}")));
    }
    let view = core.read(call, message.consistency, &filter.trail.authority()).await?;
    if message.export {
        let need = RequiredAuthority::InTenant(Permission::AuditExport);
        core.authorize_need(call, &view, &filter.trail.authority(), &need)?;
    }
    let context = filter.authorize_context(core, call, &view)?;
    let _walk = (message.search_ms > SHORT_SEARCH_MS_MAX).then(|| core.long_reads.begin()).transpose()?;
    let digest =
        filter_digest(call, &[&hex::encode(&requested.encode_to_vec()), &message.oldest_first.to_string()]);
    let reverse = !message.oldest_first;
    let (mut left, read_to) = if message.page_token.is_empty() {
        let head = view.state.chain.index.0;
        let to = if requested.to_index == 0 { head } else { requested.to_index.min(head) };
        (Span { from: requested.from_index.max(1), to }, None)
    } else {
        parse_position(&Cursor::open(&message.page_token, &view, digest)?.after)?
    };
    let mut search =
        AdmissionSearch::new(read_to.map(|read_to| PausedSearch { event: left.start(reverse), read_to }));
    let mut candidates = Search::new(&filter.probe, &filter.rows);
    let mut paused_at = None;
    let mut records = Vec::new();
    let (mut looked_at, mut bytes) = (0, 0);
    let mut full = false;
    let until = Instant::now() + Duration::from_millis(message.search_ms.into());
    let may_continue = |looked_at: usize| match message.search_ms {
        0 => looked_at < LOOKED_AT_MAX,
        _ => looked_at == 0 || Instant::now() < until,
    };
    while !left.is_empty() && !full && may_continue(looked_at) {
        let Candidates { events, skip_cost } = candidates.next(core, &mut left, reverse).await?;
        looked_at += skip_cost;
        let state = core.ports.cluster.view().state;
        // Unreadable events are in the node's log, and `VerifyAudit` names them.
        let events: Vec<_> = events
            .iter()
            .map(|sealed| {
                let event = decode_event_borrowed(sealed);
                (sealed, event.map(|event| state.clock.rewinds.redated(sealed.index, event)))
            })
            .collect();
        events.iter().for_each(|(sealed, event)| search.note(sealed, event.as_ref()));
        for (sealed, event) in &events {
            if event.as_ref().is_some_and(|event| filter.is_past(event, reverse)) {
                left = Span::EMPTY;
                break;
            }
            if event.as_ref().is_some_and(|event| filter.may_match(sealed, event))
                && let Some(event) = &decode_in_order(core, sealed)
            {
                match filter.matches(core, &mut search, (sealed, event)).await? {
                    Match::Yes(origin) => {
                        let record = pb::AuditRecord { origin, ..full_record(core, sealed, event, context) };
                        bytes += record.encoded_len();
                        records.push(record);
                    }
                    Match::No => {}
                    Match::Undecided(paused) => {
                        // The next page must begin with this event, even if others were skipped before it.
                        left = if reverse {
                            Span { to: paused.event, ..left }
                        } else {
                            Span { from: paused.event, ..left }
                        };
                        (paused_at, full) = (Some(paused.read_to), true);
                        break;
                    }
                }
            }
            looked_at += 1;
            left = left.after(sealed.index.0, reverse);
            full = records.len() == size || bytes > PAGE_BYTES_MAX;
            if full {
                break;
            }
        }
    }
    let found = records.len() as u64;
    let kind = if message.export { AuditReadKind::Export } else { AuditReadKind::Query };
    record_trail_read(
        core,
        call,
        kind,
        &filter.trail,
        filter_text(&view.state, &filter.trail, &requested),
        found,
    )?;
    let next_page_token =
        if left.is_empty() { String::new() } else { next_token(&view, (left, paused_at), digest) };
    let reached_ms = match left.is_empty() || message.search_ms == 0 {
        true => 0,
        false => log_time_of(core, left.start(reverse)).await.unwrap_or(0),
    };
    let read = core.read_info(&view);
    Ok(pb::QueryAuditResponse { read, records, next_page_token, knows_fields: true, reached_ms })
}

async fn log_time_of(core: &Core, index: u64) -> Option<u64> {
    let events = scan(core, index, index, false).await.ok()?;
    Some(decode_in_order(core, events.first()?)?.log_time.0)
}

fn next_token(view: &View, left: (Span, Option<u64>), digest: [u8; 16]) -> String {
    Cursor { log_index: view.state.last_applied, after: format_position(left) }
        .seal(view, digest)
        .unwrap_or_default()
}

/// Formats the range that is left. If the search for the next event's call is unfinished, the lowest index that it has
/// read follows.
fn format_position((left, read_to): (Span, Option<u64>)) -> String {
    let read_to = read_to.map(|read_to| format!("-{read_to}")).unwrap_or_default();
    format!("{}-{}{read_to}", left.from, left.to)
}

/// Parses what [`format_position`] writes.
fn parse_position(text: &str) -> Result<(Span, Option<u64>), AdminError> {
    let numbers: Result<Vec<u64>, _> = text.split('-').map(str::parse).collect();
    match numbers.as_deref() {
        Ok(&[from, to]) => Ok((Span { from, to }, None)),
        Ok(&[from, to, read_to]) => Ok((Span { from, to }, Some(read_to))),
        Ok(_) | Err(_) => Err(AdminError::PageTokenInvalid),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn position_round_trips_through_text() {
        let range = Span { from: 3, to: 70 };
        for (left, text) in [((range, None), "3-70"), ((range, Some(12)), "3-70-12")] {
            assert_eq!((format_position(left).as_str(), parse_position(text)), (text, Ok(left)));
        }
        for bad in ["", "3", "3-", "3-70-12-1", "a-b"] {
            assert_eq!(parse_position(bad), Err(AdminError::PageTokenInvalid), "{bad}");
        }
    }
}
