//! Payment card numbers without a label.
//!
//! One in ten numbers passes the Luhn check, so a card also needs a major network's prefix and length, and must not be
//! part of a longer number. Rare prefixes and lengths are found only after a label, by `formats`.

use std::ops::Range;

use super::scan::digits_at;

/// The groups in which card numbers are printed, longest first.
const LAYOUTS: [&[usize]; 4] = [&[4, 4, 4, 4, 3], &[4, 4, 4, 4], &[4, 6, 5], &[4, 6, 4]];

/// Returns the card number that starts with the run of `digits` digits at `start`.
pub(super) fn at(text: &[u8], start: usize, digits: usize) -> Option<Range<usize>> {
    if !matches!(digits, 4 | 14..=16) {
        return None;
    }
    let (before, rest) = text.split_at_checked(start)?;
    if continues_number(before) && !is_after_line_mark(before, rest, digits) {
        return None;
    }
    let is_card = |length: &usize| {
        rest.split_at_checked(*length).is_some_and(|(number, after)| {
            has_network_prefix(number) && passes_luhn(number) && !is_continued(after)
        })
    };
    let length = if digits == 4 {
        let separator = *rest.get(4).filter(|byte| matches!(byte, b' ' | b'-'))?;
        if follows_group(before, separator) {
            return None;
        }
        LAYOUTS.iter().filter_map(|layout| grouped_length(rest, layout, separator)).find(is_card)
    } else {
        Some(digits).filter(is_card)
    };
    length.map(|length| start..start + length)
}

/// Whether a number after `before` is a fraction, is negative, or is part of an identifier.
fn continues_number(before: &[u8]) -> bool {
    match before {
        [.., digit, b'.'] => digit.is_ascii_digit(),
        [.., last] => last.is_ascii_alphanumeric() || matches!(last, b'_' | b'-'),
        [] => false,
    }
}

/// Whether a minus before the number marks a removed line or a list item. A text that is only a number is negative.
fn is_after_line_mark(before: &[u8], rest: &[u8], digits: usize) -> bool {
    match before {
        [b'-'] => rest.len() > digits,
        [.., b'\n', b'-'] | [.., b'\n', b'-', b'-'] => true,
        // A removed word, as `git diff --word-diff` prints it.
        [.., b'[', b'-'] => {
            digits == 4 || matches!(rest.get(digits..), Some([b'-', ..] | [b',', b'A'..=b'z', ..]))
        }
        _ => false,
    }
}

fn is_continued(after: &[u8]) -> bool {
    match after {
        [b'.' | b'-', digit, ..] => digit.is_ascii_digit(),
        [first, ..] => first.is_ascii_alphanumeric() || *first == b'_',
        [] => false,
    }
}

/// Whether `before` ends with a group of four digits, as in a list of years.
fn follows_group(before: &[u8], separator: u8) -> bool {
    let group = before.strip_suffix(&[separator]);
    group
        .is_some_and(|group| group.iter().rev().take(5).take_while(|byte| byte.is_ascii_digit()).count() == 4)
}

/// Returns the length of the number at the start of `text`, if it has these groups and no further group of four.
fn grouped_length(text: &[u8], layout: &[usize], separator: u8) -> Option<usize> {
    let (mut next, mut is_separated) = (0, true);
    for group in layout {
        if !is_separated || digits_at(text, next) != *group {
            return None;
        }
        is_separated = text.get(next + group) == Some(&separator);
        next += group + 1;
    }
    (!is_separated || digits_at(text, next) != 4).then_some(next - 1)
}

fn digit_values(number: &[u8]) -> impl DoubleEndedIterator<Item = u32> {
    number.iter().filter_map(|byte| char::from(*byte).to_digit(10))
}

fn has_network_prefix(number: &[u8]) -> bool {
    let prefix = digit_values(number).take(4).fold(0_u32, |prefix, digit| prefix * 10 + digit);
    let length = digit_values(number).count();
    match prefix {
        // Mastercard
        2221..=2720 | 5100..=5599 => length == 16,
        // American Express
        3400..=3499 | 3700..=3799 => length == 15,
        // Diners Club
        3000..=3059 | 3600..=3699 | 3800..=3899 => length == 14,
        // JCB, Visa, Discover and UnionPay
        3528..=3589 | 4000..=4999 | 6011 | 6200..=6299 | 6440..=6599 => matches!(length, 16 | 19),
        _ => false,
    }
}

/// Checks the last digit of a number. Separators are ignored.
/// Source: ISO/IEC 7812-1, annex B.
pub(crate) fn passes_luhn(number: &[u8]) -> bool {
    let weighted = digit_values(number).rev().zip([1_u32, 2].into_iter().cycle());
    let sum: u32 = weighted.map(|(digit, weight)| digit * weight / 10 + digit * weight % 10).sum();
    sum > 0 && sum.is_multiple_of(10)
}
