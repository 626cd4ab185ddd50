//! Parses phone numbers in common notations. The country is never guessed, because a code could reach a stranger.

const TYPED_BYTES_MAX: usize = 64;

/// The number in E.164, if it begins with `+` or `00` and has 7 to 15 digits.
pub fn phone_number(typed: &str) -> Option<String> {
    if typed.len() > TYPED_BYTES_MAX {
        return None;
    }
    // Numbers copied from address books can contain long dashes and invisible direction marks.
    let ornament = |sign| matches!(sign, '-' | '.' | '/' | '(' | ')' | '\u{200e}'..='\u{2015}' | '\u{202a}'..='\u{202d}');
    // "(0)" is dialed only from within the country.
    let bare = typed.replace(char::is_whitespace, "").replacen("(0)", "", 1).replace(ornament, "");
    let digits = bare.strip_prefix('+').or_else(|| bare.strip_prefix("00"))?;
    let fits = (7..=15).contains(&digits.len()) && digits.bytes().all(|sign| sign.is_ascii_digit());
    (fits && !digits.starts_with('0')).then(|| format!("+{digits}"))
}
