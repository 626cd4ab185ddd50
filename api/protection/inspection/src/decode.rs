//! Decodes the content of a JSON string. Unlike a strict parser it accepts unpaired surrogates, so that one of them
//! cannot keep the rest of a text from being inspected.

pub(crate) fn unescape(source: &str) -> String {
    let (mut decoded, mut rest) = (String::with_capacity(source.len()), source);
    while let Some((plain, escape)) =
        memchr::memchr(b'\\', rest.as_bytes()).and_then(|at| rest.split_at_checked(at))
    {
        decoded.push_str(plain);
        rest = escape;
        let units = std::iter::from_fn(|| {
            let (digits, after) = rest.strip_prefix("\\u")?.split_at_checked(4)?;
            let unit = u16::from_str_radix(digits, 16).ok()?;
            rest = after;
            Some(unit)
        });
        decoded.extend(char::decode_utf16(units).map(|one| one.unwrap_or(char::REPLACEMENT_CHARACTER)));
        if rest.len() < escape.len() {
            continue;
        }
        let mut characters = escape.chars();
        decoded.extend(characters.nth(1).map(|escaped| match escaped {
            'b' => '\u{8}',
            'f' => '\u{c}',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            other => other,
        }));
        rest = characters.as_str();
    }
    decoded.push_str(rest);
    decoded
}

#[cfg(test)]
mod tests {
    use super::unescape;

    #[test]
    fn agrees_with_a_strict_parser() {
        for source in ["", "plain", r#"a\"b\\c\/d\b\f\n\r\t"#, r"\u0073\u00e4\ud83d\ude00\nx", r"\\u0041"] {
            let strict: String = serde_json::from_str(&format!("\"{source}\"")).unwrap();
            assert_eq!(unescape(source), strict);
        }
    }

    #[test]
    fn an_unpaired_surrogate_hides_nothing() {
        assert_eq!(unescape(r"\ud800\u0044ROP"), "\u{fffd}DROP");
    }
}
