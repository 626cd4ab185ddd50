//! Decodes percent escapes. Source: RFC 3986, section 2.1.

/// A proxy and a server may each decode, and a URL in a query adds a level.
pub(super) const LEVELS_MAX: usize = 8;

/// Decodes the characters that are `wanted`. Other escapes, and those that are not UTF-8, stay as they are.
pub(super) fn decode(text: &str, wanted: impl Fn(char) -> bool) -> String {
    let (mut decoded, mut rest) = (String::with_capacity(text.len()), text);
    while let Some((plain, escaped)) = rest.find('%').and_then(|at| rest.split_at_checked(at)) {
        let found = first_character(escaped).filter(|c| wanted(*c));
        decoded.push_str(plain);
        decoded.push(found.unwrap_or('%'));
        rest = escaped.get(found.map_or(1, |c| 3 * c.len_utf8())..).unwrap_or_default();
    }
    decoded + rest
}

/// Decodes until nothing changes, except for `*`, which would become a wildcard. `None` beyond [`LEVELS_MAX`].
pub(super) fn decode_fully(text: &str) -> Option<String> {
    let mut text = text.to_owned();
    for _ in 0..=LEVELS_MAX {
        let decoded = decode(&text, |c| c != '*');
        if decoded == text {
            return Some(uppercase_escapes(text));
        }
        text = decoded;
    }
    None
}

pub(super) fn uppercase_escapes(mut text: String) -> String {
    for at in 0..text.len() {
        if let Some(escape) = text.get_mut(at..at + 3).filter(|escape| byte_of(escape.as_bytes()).is_some()) {
            escape.make_ascii_uppercase();
        }
    }
    text
}

fn first_character(escaped: &str) -> Option<char> {
    let bytes: Vec<u8> = escaped.as_bytes().chunks(3).map_while(byte_of).take(4).collect();
    bytes.utf8_chunks().next()?.valid().chars().next()
}

fn byte_of(escape: &[u8]) -> Option<u8> {
    let [b'%', high, low] = *escape else { return None };
    u8::try_from(char::from(high).to_digit(16)? * 16 + char::from(low).to_digit(16)?).ok()
}
