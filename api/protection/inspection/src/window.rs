//! Inspects a text that arrives in pieces. Windows depend only on the text, so the result is the same however it is split.

use std::cmp::Reverse;
use std::sync::Arc;

use only1mcp_detectors::{Found, Match, mask};
use only1mcp_domain::model::{InspectionAction, Place};

use crate::cause::Cause;
use crate::examination::{Examination, NOT_CHECKED};
use crate::partial_json::PartialJson;
use crate::scanner::Scanner;

/// Text is released once this much follows it.
const LOOKAHEAD_BYTES: usize = 256;
/// Released text that is searched again, for the labels in it.
const CONTEXT_BYTES: usize = 1_024;
const STEP_BYTES: usize = 128;
/// The most that is held back while a match or a word continues. A private key fits.
const WINDOW_BYTES_MAX: usize = 16 << 10;
const PLACE: Place = Place::Results;

/// The state of one streamed text of a result.
#[derive(Default)]
pub struct TextWindow {
    pointer: String,
    /// The context, and then what is held back.
    text: String,
    context_bytes: usize,
    /// What the last search held back.
    searched_bytes: usize,
    /// The position after the context.
    json: PartialJson,
    /// The position before it.
    context_json: PartialJson,
    has_masked: bool,
}

impl TextWindow {
    /// `pointer` locates the text in findings and exemptions.
    pub fn new(pointer: String) -> Self {
        Self { pointer, ..Self::default() }
    }

    pub fn has_masked(&self) -> bool {
        self.has_masked
    }

    /// Adds a piece, and returns the masked text that may leave unless `found` has an objection.
    /// `is_last`: nothing is held back.
    pub fn push(
        &mut self,
        scanners: &[Arc<Scanner>],
        mut piece: &str,
        is_last: bool,
        found: &mut Examination,
    ) -> String {
        let mut released = String::new();
        while !piece.is_empty() {
            // Growing steps keep the work on a long match linear.
            let due = self.searched_bytes.max(LOOKAHEAD_BYTES) + STEP_BYTES.max(self.searched_bytes / 4);
            let due = self.context_bytes + due.min(WINDOW_BYTES_MAX);
            let (taken, rest) = piece.split_at(piece.ceil_char_boundary(due.saturating_sub(self.text.len())));
            self.text.push_str(taken);
            piece = rest;
            if self.text.len() >= due {
                released += &self.release(scanners, false, found);
            }
        }
        if is_last && self.text.len() > self.context_bytes {
            released += &self.release(scanners, true, found);
        }
        released
    }

    fn release(&mut self, scanners: &[Arc<Scanner>], is_last: bool, found: &mut Examination) -> String {
        let (start, matches) = (self.context_bytes, self.search(scanners, found));
        let end = if is_last { self.text.len() } else { self.end_of_release(&matches, found) };
        let mut masked = Vec::new();
        for (Scanner { rule, .. }, Match { kind, range }) in matches {
            let range = range.start.saturating_sub(start)..range.end.min(end) - start;
            if range.is_empty() {
                continue;
            }
            found.add_matches(rule, PLACE, kind, &self.pointer, 1);
            if rule.action == InspectionAction::Mask {
                masked.push(Match { kind, range });
            }
        }
        let part = self.text.get(start..end).unwrap_or_default();
        self.has_masked |= !masked.is_empty();
        let released = match self.json.mask(part, &masked) {
            _ if masked.is_empty() => part.to_owned(),
            Some(json) if start > 0 || !is_last => json,
            Some(_) | None => mask(part, &masked),
        };
        let oldest = self.text.ceil_char_boundary(end.saturating_sub(CONTEXT_BYTES));
        let oldest = (oldest..end).find(|at| is_between_words(&self.text, *at)).unwrap_or(oldest);
        (self.context_bytes, self.searched_bytes) = (end - oldest, self.text.len() - end);
        self.context_json.mask(self.text.get(..oldest).unwrap_or_default(), &[]);
        self.text.drain(..oldest);
        released
    }

    /// Returns the matches that reach past the context, in order.
    fn search<'s>(
        &self,
        scanners: &'s [Arc<Scanner>],
        found: &mut Examination,
    ) -> Vec<(&'s Scanner, Match<'s>)> {
        let mut all = Vec::new();
        for scanner in scanners.iter().filter(|scanner| scanner.rule.inspects(PLACE)) {
            let rule = &scanner.rule;
            if let Some(why) = scanner.error() {
                found.not_checked(rule, PLACE, Cause::InvalidRule, why);
            }
            let is_exempt = |kind: &str, text: &str| {
                found.exemptions.covers(rule, PLACE, kind, &self.pointer, Some(text))
            };
            let Found { mut matches, not_checked } = scanner.find_all(&self.text, &is_exempt);
            scanner.find_in_strings(self.context_json, &self.text, &is_exempt, &mut matches);
            if let Some(why) = not_checked {
                found.not_checked(rule, PLACE, Cause::PartlyRead, &why);
            }
            let new = matches.into_iter().filter(|one| one.range.end > self.context_bytes);
            all.extend(new.map(|one| (&**scanner, one)));
        }
        all.sort_by_key(|(_, one)| (one.range.start, Reverse(one.range.end)));
        all
    }

    /// Splits no match, and no word either, because a token may match only when it is complete. A full window must.
    fn end_of_release(&self, matches: &[(&Scanner, Match<'_>)], found: &mut Examination) -> usize {
        let (text, start) = (self.text.as_str(), self.context_bytes);
        let latest = start_of_lookahead(text);
        let is_full = |end: usize| text.len() - end >= WINDOW_BYTES_MAX - STEP_BYTES;
        let is_split = |one: &Match<'_>, at: usize| {
            one.kind != NOT_CHECKED && one.range.start < at && at < one.range.end
        };
        let last_end = |is_boundary: fn(&str, usize) -> bool, only_enforced: bool| {
            let before = |at: usize| (start..=at).rfind(|at| is_boundary(text, *at)).unwrap_or(start);
            let kept = matches.iter().filter(|(scanner, _)| !only_enforced || scanner.rule.enforces());
            kept.rfold(
                before(latest),
                |end, (_, one)| if is_split(one, end) { before(one.range.start) } else { end },
            )
        };
        let end = last_end(is_between_words, false);
        if !is_full(end) {
            return end;
        }
        let end = Some(last_end(str::is_char_boundary, true)).filter(|end| !is_full(*end)).unwrap_or(latest);
        for (scanner, _) in matches.iter().filter(|(_, one)| is_split(one, end)) {
            found.not_checked(
                &scanner.rule,
                PLACE,
                Cause::TooLarge,
                "a match is longer than a stream can hold back",
            );
        }
        end
    }
}

/// An escape counts as one byte, so that escapes do not shorten what is seen of a match.
fn start_of_lookahead(text: &str) -> usize {
    let mut before = text.as_bytes();
    for _ in 0..LOOKAHEAD_BYTES {
        before = match before {
            [rest @ .., b'\\', b'u', _, _, _, _] | [rest @ .., b'\\', _] | [rest @ .., _] => rest,
            [] => break,
        };
    }
    text.floor_char_boundary(before.len())
}

fn is_between_words(text: &str, at: usize) -> bool {
    let is_word = |one: char| one.is_ascii_alphanumeric() || "+/=_-.%".contains(one);
    text.split_at_checked(at).is_some_and(|(before, after)| {
        // Some encoders escape `/`, `+` and `=`.
        let continues = after.starts_with(is_word) || after.starts_with("\\/") || after.starts_with("\\u00");
        !(before.ends_with('\\') || (before.ends_with(is_word) && continues))
    })
}
