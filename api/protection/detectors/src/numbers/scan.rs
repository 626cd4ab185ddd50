//! Visits every run of digits once.

use only1mcp_domain::model::Detector;

use super::{cards, ibans};
use crate::matches::Match;

pub(crate) fn find(detectors: &[Detector], text: &[u8], found: &mut Vec<Match<'static>>) {
    let (wants_cards, wants_ibans) =
        (detectors.contains(&Detector::PaymentCard), detectors.contains(&Detector::Iban));
    if !wants_cards && !wants_ibans {
        return;
    }
    let mut next = 0;
    while let Some(skipped) = text.get(next..).and_then(first_digit) {
        let start = next + skipped;
        let digits = digits_at(text, start);
        next = start + digits;
        if wants_ibans && let Some(range) = ibans::around(text, start) {
            next = next.max(range.end);
            found.push(Match { kind: Detector::Iban.name(), range });
        } else if wants_cards && let Some(range) = cards::at(text, start, digits) {
            next = range.end;
            found.push(Match { kind: Detector::PaymentCard.name(), range });
        }
    }
}

/// Skips whole blocks without a branch for each byte, so that the compiler can use vector instructions.
fn first_digit(text: &[u8]) -> Option<usize> {
    let has_none = |block: &&[u8; 16]| !block.iter().fold(false, |any, byte| any | byte.is_ascii_digit());
    let skipped = 16 * text.as_chunks().0.iter().take_while(has_none).count();
    Some(skipped + text.get(skipped..)?.iter().position(u8::is_ascii_digit)?)
}

/// Returns the number of consecutive digits from `start`.
pub(super) fn digits_at(text: &[u8], start: usize) -> usize {
    text.get(start..).unwrap_or_default().iter().take_while(|byte| byte.is_ascii_digit()).count()
}
