//! International bank account numbers, compact or in groups of four.
//! Source: ISO 13616.

use std::ops::Range;

/// Returns the IBAN whose check digits start at `digits_start`.
pub(super) fn around(text: &[u8], digits_start: usize) -> Option<Range<usize>> {
    let start = digits_start.checked_sub(2)?;
    let (before, rest) = text.split_at_checked(start)?;
    let [first, second, _, check, fifth, ..] = rest else { return None };
    if !second.is_ascii_alphabetic()
        || !check.is_ascii_digit()
        || before.last().is_some_and(u8::is_ascii_alphanumeric)
    {
        return None;
    }
    let characters = length_in([first.to_ascii_uppercase(), second.to_ascii_uppercase()])?;
    let is_grouped = *fifth == b' ';
    let length = if is_grouped { characters + (characters - 1) / 4 } else { characters };
    let (iban, after) = rest.split_at_checked(length)?;
    let is_well_formed = iban.iter().enumerate().all(|(index, byte)| {
        if is_grouped && index % 5 == 4 { *byte == b' ' } else { byte.is_ascii_alphanumeric() }
    });
    // Some country codes are hexadecimal, as in a hash that starts with `be42`.
    let is_hash = first.is_ascii_lowercase() && iban.iter().all(u8::is_ascii_hexdigit);
    let ends_here = !after.first().is_some_and(u8::is_ascii_alphanumeric);
    (is_well_formed && ends_here && !is_hash && passes_mod_97(iban)).then_some(start..start + length)
}

fn passes_mod_97(iban: &[u8]) -> bool {
    let rotated = iban.iter().skip(4).chain(iban.iter().take(4));
    let values = rotated.filter_map(|byte| char::from(*byte).to_digit(36));
    let append = |rest: u32, value: u32| if value < 10 { rest * 10 + value } else { rest * 100 + value };
    values.fold(0, |rest, value| append(rest, value) % 97) == 1
}

/// Returns the number of characters of a country's IBANs.
fn length_in(country: [u8; 2]) -> Option<usize> {
    Some(match &country {
        b"NO" => 15,
        b"BE" => 16,
        b"DK" | b"FI" | b"FK" | b"FO" | b"GL" | b"NL" | b"SD" => 18,
        b"MK" | b"SI" => 19,
        b"AT" | b"BA" | b"EE" | b"KZ" | b"LT" | b"LU" | b"MN" | b"XK" => 20,
        b"CH" | b"HR" | b"LI" | b"LV" => 21,
        b"BG" | b"BH" | b"CR" | b"DE" | b"GB" | b"GE" | b"IE" | b"ME" | b"RS" | b"VA" => 22,
        b"AE" | b"GI" | b"IL" | b"IQ" | b"OM" | b"SO" | b"TL" => 23,
        b"AD" | b"CZ" | b"ES" | b"MD" | b"PK" | b"RO" | b"SA" | b"SE" | b"SK" | b"TN" | b"VG" => 24,
        b"LY" | b"PT" | b"ST" => 25,
        b"IS" | b"TR" => 26,
        b"BI" | b"DJ" | b"FR" | b"GR" | b"IT" | b"MC" | b"MR" | b"SM" => 27,
        b"AL" | b"AZ" | b"BY" | b"CY" | b"DO" | b"GT" | b"HN" | b"HU" | b"LB" | b"NI" | b"PL" | b"SV" => 28,
        b"BR" | b"EG" | b"PS" | b"QA" | b"UA" => 29,
        b"JO" | b"KW" | b"MU" | b"YE" => 30,
        b"MT" | b"SC" => 31,
        b"LC" => 32,
        b"RU" => 33,
        _ => return None,
    })
}
