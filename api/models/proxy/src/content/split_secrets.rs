//! Removes a secret whose pieces are in several events. Events wait only while a text ends like the start of a secret, and
//! leave unchanged if it goes on otherwise.

use std::ops::Range;

use only1mcp_inspection::Redactor;
use only1mcp_model_wire::SseEvent;
use serde_json::Value;

use super::deltas::{Delta, Deltas, Stage, has_ended};
use super::texts::OPEN_TEXTS_MAX;

/// A shorter start leaves at once: many words end with the first letter of a key.
const HELD_START_BYTES_MIN: usize = 4;
/// Beyond it, the start of a secret leaves, and only its rest is removed. No delta is as large.
const HELD_BYTES_MAX: usize = 1 << 20;

#[derive(Default)]
pub struct SplitSecrets {
    open: Vec<OpenText>,
    held: Vec<SseEvent>,
    held_bytes: usize,
}

/// A text that ends like the start of a secret.
struct OpenText {
    group: String,
    key: String,
    pieces: Vec<Piece>,
    holds_events: bool,
}

struct Piece {
    /// Its index in `held`; `None` once it has left.
    event: Option<usize>,
    pointer: String,
    text: String,
}

impl SplitSecrets {
    /// Takes an event without whole secrets, and passes those that may leave now to `release`.
    pub fn push(&mut self, secrets: &Redactor, event: SseEvent, mut release: impl FnMut(SseEvent)) {
        if self.open.is_empty() && !may_begin_secret(secrets, event.bytes()) {
            return release(event);
        }
        let mut json = if event.bytes().len() > HELD_BYTES_MAX { Value::Null } else { parse(&event) };
        let is_end = matches!(Stage::of(&json), Stage::Last | Stage::Failed);
        let Deltas { all, ended, .. } = Deltas::take(&mut json);
        self.held_bytes += event.bytes().len();
        self.held.push(event);
        all.into_iter().filter(|delta| !delta.piece.is_empty()).for_each(|delta| self.follow(secrets, delta));
        self.open.retain(|text| !is_end && !has_ended(&ended, &text.group));
        self.open.drain(..self.open.len().saturating_sub(OPEN_TEXTS_MAX));
        if self.held_bytes > HELD_BYTES_MAX || !self.open.iter().any(|text| text.holds_events) {
            self.flush(release);
        }
    }

    /// Passes all events that wait to `release`.
    pub fn flush(&mut self, release: impl FnMut(SseEvent)) {
        self.open.iter_mut().flat_map(|text| &mut text.pieces).for_each(|piece| piece.event = None);
        self.held_bytes = 0;
        self.held.drain(..).for_each(release);
    }

    fn follow(&mut self, secrets: &Redactor, Delta { group, key, pointer, piece, .. }: Delta) {
        let known = self.open.iter().position(|text| text.group == group && text.key == key);
        let mut pieces = known.map(|at| self.open.remove(at).pieces).unwrap_or_default();
        pieces.push(Piece { event: self.held.len().checked_sub(1), pointer, text: piece });
        for (range, replacement) in secrets.find(joined(&pieces).as_bytes()).into_iter().rev() {
            self.replace(&mut pieces, range, replacement);
        }
        let text = joined(&pieces);
        let Some(start) = secrets.unfinished(text.as_bytes()) else { return };
        let mut end = 0;
        pieces.retain(|piece| {
            end += piece.text.len();
            end > start
        });
        self.open.push(OpenText {
            group,
            key,
            pieces,
            holds_events: text.len() - start >= HELD_START_BYTES_MIN,
        });
    }

    /// `range` is within the joined pieces. The last piece that it touches gets the replacement.
    fn replace(&mut self, pieces: &mut [Piece], range: Range<usize>, replacement: &str) {
        let mut end = 0;
        for piece in pieces {
            let start = end;
            end += piece.text.len();
            if range.start >= end || range.end <= start {
                continue;
            }
            let own = range.start.saturating_sub(start)..range.end.min(end) - start;
            piece.text.replace_range(own, if range.end <= end { replacement } else { "" });
            let Some(event) = piece.event.and_then(|at| self.held.get_mut(at)) else { continue };
            let mut json = parse(event);
            if let Some(text) = json.pointer_mut(&piece.pointer) {
                *text = piece.text.as_str().into();
            }
            *event = event.with_data(json.to_string().as_bytes());
        }
    }
}

/// Spares most events their parsing.
fn may_begin_secret(secrets: &Redactor, event: &[u8]) -> bool {
    let mut start = 0;
    !secrets.is_empty()
        && memchr::memchr_iter(b'"', event).any(|quote| {
            let string = event.get(std::mem::replace(&mut start, quote + 1)..quote).unwrap_or_default();
            event.get(start) != Some(&b':') && secrets.unfinished(string).is_some()
        })
}

fn parse(event: &SseEvent) -> Value {
    serde_json::from_slice(&event.data()).unwrap_or_default()
}

fn joined(pieces: &[Piece]) -> String {
    pieces.iter().map(|piece| piece.text.as_str()).collect()
}
