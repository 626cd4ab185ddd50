//! Fetches the lists of one upstream page by page.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_mcp_protocol::json::{RawObject, string};
use only1mcp_mcp_protocol::{ListKind, Listed, NAMED_MAX};
use only1mcp_mcp_runtime::{Config, PAGES_MAX};

use crate::connection::state::Connection;
use crate::error::{UpstreamError, is_end_of_list};

/// Replaces `NAMED_MAX` for an HTTP API, whose document an operator has chosen.
const OPERATIONS_NAMED_MAX: usize = 2_000;

/// Returns all items of one kind, from the connection's cache or from the upstream. Items that cannot be made valid are
/// left out and recorded in the upstream's state.
/// A list ends where a cursor or a page repeats, or where the upstream refuses its own empty cursor.
/// Errors: those of the upstream, and a list that never ends or is too long.
pub async fn fetch(
    connection: &Connection,
    kind: ListKind,
    config: &Config,
) -> Result<Arc<Listed>, UpstreamError> {
    if !connection.offers(kind) {
        return Ok(connection.keep_list(kind, Listed::default()));
    }
    if let Some(list) = connection.cached_list(kind, config) {
        return Ok(list);
    }
    let (mut list, mut cursor, mut seen) = (Listed::default(), None::<String>, BTreeSet::new());
    let mut earlier: BTreeSet<String> = BTreeSet::new();
    let endless = UpstreamError::Protocol { why: "its list does not end" };
    loop {
        let params = RawObject::default();
        let params = match &cursor {
            Some(cursor) => params.with("cursor", string(cursor)),
            None => params,
        };
        let page = match connection.ask(kind.method(), params.to_raw()).await {
            // Some upstreams offer resources but no templates. The list is then empty.
            Err(UpstreamError::Refused { code: -32601, .. }) => break,
            Err(error) if is_end_of_list(cursor.as_deref(), &error) => break,
            page => page?,
        };
        let broken = UpstreamError::Protocol { why: "its answer to a list request has no list" };
        let (items_before, left_out_before) = (list.items.len(), list.left_out.len());
        for element in page.array(kind.member()).ok_or(broken)? {
            let ordinal = list.items.len() + list.left_out.len() + 1;
            list.take(kind, &connection.upstream.id, &element, ordinal);
        }
        // A server that ignores the cursor sends the same items again.
        let repeated = list.items.extract_if(items_before.., |item| earlier.contains(&item.own_name)).count();
        if repeated > 0 && list.items.len() == items_before {
            list.left_out.truncate(left_out_before);
            break;
        }
        if list.items.len() + list.left_out.len() > config.list_items_max {
            return Err(UpstreamError::Protocol { why: "its list is too long" });
        }
        cursor = page.text("nextCursor");
        match &cursor {
            None => break,
            Some(next) if !seen.insert(next.clone()) => break,
            Some(_) if seen.len() >= PAGES_MAX => return Err(endless),
            Some(_) => earlier.extend(list.items.iter().skip(items_before).map(|item| item.own_name.clone())),
        }
    }
    if kind == ListKind::Tools {
        connection.leave_out_tools(&mut list);
    }
    list.shorten_left_out(if connection.upstream.handling.openapi.is_empty() {
        NAMED_MAX
    } else {
        OPERATIONS_NAMED_MAX
    });
    Ok(connection.keep_list(kind, list))
}
