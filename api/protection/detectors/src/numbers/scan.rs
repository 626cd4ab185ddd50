//! Visits once each run of digits that can belong to a card number or an IBAN.

use only1mcp_domain::model::Detector;

use super::{cards, ibans};
use crate::matches::Match;

const BLOCK: usize = 32;
/// How many bytes before and after a block decide whether a number can start in it.
const BEFORE: usize = 3;
const AFTER: usize = 7;
/// No card number or IBAN is shorter.
const NUMBER_BYTES_MIN: usize = 14;

pub(crate) fn find(detectors: &[Detector], text: &[u8], found: &mut Vec<Match<'static>>) {
    let has_digit = || text.iter().fold(false, |any, byte| any | byte.is_ascii_digit());
    if text.len() < NUMBER_BYTES_MIN {
        return;
    }
    let (wants_cards, wants_ibans) =
        (detectors.contains(&Detector::PaymentCard), detectors.contains(&Detector::Iban));
    if (!wants_cards && !wants_ibans) || (text.len() < 4 * BLOCK && !has_digit()) {
        return;
    }
    let mut next = 0;
    while let Some(start) = next_candidate(text, next) {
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

/// Returns the start of a run of digits from `next`. Near the ends of the text, every run counts.
fn next_candidate(text: &[u8], mut next: usize) -> Option<usize> {
    loop {
        if let Some(window) = text.get(next.wrapping_sub(BEFORE)..).and_then(<[u8]>::first_chunk) {
            match first_in_block(window) {
                Some(offset) => return Some(next + offset),
                None => next += BLOCK,
            }
        } else {
            next += text
                .get(next..)?
                .iter()
                .take(BLOCK + AFTER)
                .take_while(|byte| !byte.is_ascii_digit())
                .count();
            if text.get(next)?.is_ascii_digit()
                && !text.get(next.wrapping_sub(1)).is_some_and(u8::is_ascii_digit)
            {
                return Some(next);
            }
            next += 1;
        }
    }
}

/// Has no branch for each byte, so that the compiler can use vector instructions.
fn first_in_block(window: &[u8; BEFORE + BLOCK + AFTER]) -> Option<usize> {
    let digit = |at: usize| window.get(at).is_some_and(u8::is_ascii_digit);
    let letter = |at: usize| window.get(at).is_some_and(|byte| (byte | 0x20).is_ascii_lowercase());
    if !(BEFORE..BEFORE + BLOCK).fold(false, |any, at| any | (digit(at) & digit(at + 1))) {
        return None;
    }
    let mut flags = [0_u8; BLOCK];
    for (offset, flag) in flags.iter_mut().enumerate() {
        let at = BEFORE + offset;
        let has_country = letter(at - 1) & letter(at - 2) & !letter(at - 3) & !digit(at - 3);
        let has_groups = !digit(at - 1) & digit(at + 2) & digit(at + 3) & digit(at + 5) & digit(at + 7);
        *flag = u8::from(digit(at) & digit(at + 1) & (has_country | has_groups));
    }
    if flags == [0; BLOCK] { None } else { flags.iter().position(|flag| *flag != 0) }
}

/// Returns the number of consecutive digits from `start`.
pub(super) fn digits_at(text: &[u8], start: usize) -> usize {
    text.get(start..).unwrap_or_default().iter().take_while(|byte| byte.is_ascii_digit()).count()
}
