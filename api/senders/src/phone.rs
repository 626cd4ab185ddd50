//! Reads a telephone number as people write it. The country is never guessed: a code would go to a stranger.

const TYPED_BYTES_MAX: usize = 64;

/// The number in E.164, if it begins with `+` or `00` and has 7 to 15 digits.
pub fn phone_number(typed: &str) -> Option<String> {
    if typed.len() > TYPED_BYTES_MAX {
        return None;
    }
    // Address books put long dashes and invisible marks of direction into what is copied from them.
    let ornament = |sign| matches!(sign, '-' | '.' | '/' | '(' | ')' | '\u{200e}'..='\u{2015}' | '\u{202a}'..='\u{202d}');
    // "(0)" is dialled only from within the country.
    let bare = typed.replace(char::is_whitespace, "").replacen("(0)", "", 1).replace(ornament, "");
    let digits = bare.strip_prefix('+').or_else(|| bare.strip_prefix("00"))?;
    let fits = (7..=15).contains(&digits.len()) && digits.bytes().all(|sign| sign.is_ascii_digit());
    (fits && !digits.starts_with('0')).then(|| format!("+{digits}"))
}
