//! Lists in pages. All pages of a list come from the same state: the page token names the log index at which the first
//! page was read. A bounded number of such states is kept; a clone of the state costs a few pointers.

use std::collections::VecDeque;
use std::ops::Bound;
use std::sync::Arc;

use imbl::OrdMap;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::secret;
use only1mcp_domain::state::State;
use only1mcp_domain::{hex, limits};
use parking_lot::Mutex;

use crate::call::AdminCall;
use crate::error::AdminError;
use crate::order_by::{OrderBy, SortValue};
use crate::ports::View;

/// Rows of a page if the caller names no size.
const PAGE_ROWS_DEFAULT: usize = 100;
/// States kept for lists that have further pages.
const PINS_MAX: usize = 64;
const MAC_CHARS: usize = 32;
const FILTER_BYTES: usize = 16;

/// The states kept for further pages, the most recently pinned last.
pub(crate) struct Pins {
    kept: Mutex<VecDeque<Arc<State>>>,
}

impl Pins {
    pub(crate) fn new() -> Self {
        Self { kept: Mutex::new(VecDeque::new()) }
    }

    pub(crate) fn keep(&self, state: &Arc<State>) {
        let mut kept = self.kept.lock();
        kept.retain(|other| other.last_applied != state.last_applied);
        kept.push_back(state.clone());
        while kept.len() > PINS_MAX {
            kept.pop_front();
        }
    }

    pub(crate) fn find(&self, log_index: u64) -> Option<Arc<State>> {
        let kept = self.kept.lock();
        kept.iter().find(|state| state.last_applied == log_index).cloned()
    }
}

/// Returns a digest of a list's method, caller's tenant and filters. A page token is valid only for the same digest.
pub(crate) fn filter_digest(call: &AdminCall, parts: &[&str]) -> [u8; FILTER_BYTES] {
    let mut hasher = Sha3::default();
    for part in [call.method, call.identity.tenant.as_str()].iter().chain(parts) {
        hasher.update((part.len() as u64).to_be_bytes());
        hasher.update(part.as_bytes());
    }
    let digest = hasher.finish().0;
    let (head, _) = digest.split_at(FILTER_BYTES);
    head.try_into().unwrap_or_default()
}

/// The position at which the next page of a list continues.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Cursor {
    /// Log index of the state that the whole list is read from.
    pub(crate) log_index: u64,
    /// Last key of the previous page, as text.
    pub(crate) after: String,
}

impl Cursor {
    /// Returns the page token. It is authenticated under the cluster's key, so any node accepts it and no caller can
    /// forge one.
    pub(crate) fn seal(&self, view: &View, filter: [u8; FILTER_BYTES]) -> Option<String> {
        let mut bytes = self.log_index.to_be_bytes().to_vec();
        bytes.extend_from_slice(&filter);
        bytes.extend_from_slice(self.after.as_bytes());
        let body = hex::encode(&bytes);
        let mac = mac(view, &body)?;
        Some(format!("{body}{mac}"))
    }

    /// Errors: `PageTokenInvalid`.
    pub(crate) fn open(token: &str, view: &View, filter: [u8; FILTER_BYTES]) -> Result<Self, AdminError> {
        Self::parse(token, view, filter).ok_or(AdminError::PageTokenInvalid)
    }

    fn parse(token: &str, view: &View, filter: [u8; FILTER_BYTES]) -> Option<Self> {
        let (body, given) = token.split_at_checked(token.len().checked_sub(MAC_CHARS)?)?;
        let expected = mac(view, body)?;
        if !bool::from(subtle::ConstantTimeEq::ct_eq(expected.as_bytes(), given.as_bytes())) {
            return None;
        }
        let bytes = hex::decode(body)?;
        let (log_index, rest) = bytes.split_first_chunk::<8>()?;
        let (found, after) = rest.split_first_chunk::<FILTER_BYTES>()?;
        let after = String::from_utf8(after.to_vec()).ok()?;
        (*found == filter).then(|| Self { log_index: u64::from_be_bytes(*log_index), after })
    }
}

/// Authenticates a token's body. The prefix separates tokens from the secrets that are hashed under the same key,
/// because no secret's text holds a colon.
fn mac(view: &View, body: &str) -> Option<String> {
    let cluster = view.state.cluster.as_ref()?;
    let mac = secret::mac(&cluster.key_hash_key, &format!("page:{body}"));
    Some(hex::encode(&mac.0).get(..MAC_CHARS)?.to_owned())
}

/// Returns the number of rows of a page.
/// Errors: the request asks for more rows than a page may have.
pub(crate) fn page_size(requested: u32) -> Result<usize, AdminError> {
    match usize::try_from(requested).unwrap_or(usize::MAX) {
        0 => Ok(PAGE_ROWS_DEFAULT),
        size if size <= limits::PAGE_ROWS_MAX => Ok(size),
        _ => Err(AdminError::invalid("page_size", format!("at most {}", limits::PAGE_ROWS_MAX))),
    }
}

/// A requested page of a list: the state that it is read from, and the key after which it begins.
pub(crate) struct Listing {
    pub(crate) view: View,
    pub(crate) after: Option<String>,
    size: usize,
    filter: [u8; FILTER_BYTES],
}

impl Listing {
    /// `view` is the state by which the caller was authorized. Further pages are read from the older state that the
    /// first page pinned.
    /// Errors: an invalid page size or token, or a token whose state is not kept any more.
    pub(crate) fn start(
        pins: &Pins,
        call: &AdminCall,
        view: View,
        requested_size: u32,
        token: &str,
        filters: &[&str],
    ) -> Result<Self, AdminError> {
        let size = page_size(requested_size)?;
        let filter = filter_digest(call, filters);
        if token.is_empty() {
            return Ok(Self { view, after: None, size, filter });
        }
        let cursor = Cursor::open(token, &view, filter)?;
        let state = if call.newest_pages || view.state.last_applied == cursor.log_index {
            view.state.clone()
        } else {
            pins.find(cursor.log_index).ok_or(AdminError::PageTokenStale)?
        };
        Ok(Self { view: View { state, ..view }, after: Some(cursor.after), size, filter })
    }

    /// Returns the rows of this page and the token of the next. `start` is not above any key that is left of the list,
    /// and `within` holds for all keys of the list, which follow each other in `map`.
    pub(crate) fn take<'m, K: Ord + Clone, V: Clone>(
        &self,
        pins: &Pins,
        map: &'m OrdMap<K, V>,
        start: Bound<K>,
        within: impl Fn(&K) -> bool,
        keep: impl Fn(&V) -> bool,
        text: impl Fn(&K) -> String,
    ) -> (Vec<&'m V>, String) {
        let (rows, token) = self.take_entries(pins, map, start, within, |_, value| keep(value), text);
        (rows.into_iter().map(|(_, value)| value).collect(), token)
    }

    /// As [`Listing::take`], for records that do not contain their key. If `keep` accepts few records, a page may end
    /// before it is full.
    pub(crate) fn take_entries<'m, K: Ord + Clone, V: Clone>(
        &self,
        pins: &Pins,
        map: &'m OrdMap<K, V>,
        start: Bound<K>,
        within: impl Fn(&K) -> bool,
        keep: impl Fn(&K, &V) -> bool,
        text: impl Fn(&K) -> String,
    ) -> (Vec<(&'m K, &'m V)>, String) {
        let range = map.range((start, Bound::Unbounded)).take_while(|(key, _)| within(key));
        self.take_from(pins, range, keep, text)
    }

    /// As [`Listing::take_entries`], for the entries of an index. `range` begins after the previous page.
    pub(crate) fn take_from<'m, K: 'm, V: 'm>(
        &self,
        pins: &Pins,
        range: impl Iterator<Item = (&'m K, &'m V)>,
        keep: impl Fn(&K, &V) -> bool,
        text: impl Fn(&K) -> String,
    ) -> (Vec<(&'m K, &'m V)>, String) {
        let mut rows = Vec::new();
        let mut last = None;
        for (looked_at, (key, value)) in range.enumerate() {
            let kept = keep(key, value);
            if looked_at == limits::PAGE_LOOKED_AT_MAX || (kept && rows.len() == self.size) {
                let token = last.map(|key| self.token(pins, text(key))).unwrap_or_default();
                return (rows, token);
            }
            if kept {
                rows.push((key, value));
            }
            last = Some(key);
        }
        (rows, String::new())
    }

    /// Returns this page of all `rows` in `order`, the token of the next, and the number of rows. The token holds a
    /// position, because a name in it would end up in URLs and logs.
    pub(crate) fn take_ordered<F: Copy, T>(
        &self,
        pins: &Pins,
        order: OrderBy<F>,
        rows: Vec<(Option<SortValue>, T)>,
    ) -> (Vec<T>, String, Option<u64>) {
        let start: usize = self.after.as_deref().and_then(|after| after.parse().ok()).unwrap_or(0);
        let (end, total) = (start.saturating_add(self.size), rows.len());
        let token = if end < total { self.token(pins, end.to_string()) } else { String::new() };
        (order.first(rows, end).into_iter().skip(start).collect(), token, Some(total as u64))
    }

    fn token(&self, pins: &Pins, after: String) -> String {
        pins.keep(&self.view.state);
        let cursor = Cursor { log_index: self.view.state.last_applied, after };
        cursor.seal(&self.view, self.filter).unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::decide::CompiledPolicy;
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    #[test]
    fn page_looked_at_max() {
        let state = Arc::new(State::default());
        let policy = Arc::new(CompiledPolicy::build(&state));
        let view = View { state, policy, now: TimestampMs(0) };
        let list = Listing { view, after: None, size: 2, filter: [0; FILTER_BYTES] };
        let pins = Pins::new();
        // A pinned state shows that the list has another page.
        let page = |rows: usize, keep: fn(usize) -> bool| {
            let map: OrdMap<usize, usize> = (0..rows).map(|row| (row, row)).collect();
            let (rows, _) =
                list.take(&pins, &map, Bound::Unbounded, |_| true, |row| keep(*row), ToString::to_string);
            let has_next = !pins.kept.lock().is_empty();
            pins.kept.lock().clear();
            (rows.into_iter().copied().collect::<Vec<_>>(), has_next)
        };
        let most = limits::PAGE_LOOKED_AT_MAX;
        assert_eq!(page(most, |row| row + 1 == limits::PAGE_LOOKED_AT_MAX), (vec![most - 1], false));
        assert_eq!(
            page(most + 1, |row| row == limits::PAGE_LOOKED_AT_MAX),
            (vec![], true),
            "the match is on the next page"
        );
        assert_eq!(page(5, |row| row > 2), (vec![3, 4], false));
        assert_eq!(page(6, |row| row > 2), (vec![3, 4], true));
    }
}
