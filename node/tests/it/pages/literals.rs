//! Reads the string literals of Rust sources, to find codes that are listed nowhere else.

/// The value of a literal, and the source before it.
pub struct Literal<'a> {
    pub before: &'a str,
    pub text: String,
}

/// The literals of `source` outside of comments and of the tests at its end.
pub fn literals(source: &str) -> Vec<Literal<'_>> {
    let source = source.split("#[cfg(test)]\nmod tests").next().unwrap();
    let mut found = Vec::new();
    let mut at = 0;
    while at < source.len() {
        let rest = &source[at..];
        let skipped = if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if rest.starts_with("'\"") {
            2
        } else if rest.starts_with("'\\") {
            3
        } else if let Some((text, length)) = raw(rest).or_else(|| quoted(rest)) {
            found.push(Literal { before: &source[..at], text });
            length
        } else {
            let may_begin_something = |byte: &u8| matches!(byte, b'/' | b'\'' | b'"' | b'r');
            rest.as_bytes()[1..].iter().position(may_begin_something).map_or(rest.len(), |at| at + 1)
        };
        at += skipped;
    }
    found
}

/// The value of `r"…"` or `r#"…"#` at the beginning of `rest`, and its length in the source.
fn raw(rest: &str) -> Option<(String, usize)> {
    for (open, close) in [("r\"", "\""), ("r#\"", "\"#")] {
        if let Some(text) = rest.strip_prefix(open) {
            let text = &text[..text.find(close)?];
            return Some((text.to_owned(), open.len() + text.len() + close.len()));
        }
    }
    None
}

/// The value of `"…"` at the beginning of `rest`, and its length. A backslash at a line's end removes the next
/// indentation.
fn quoted(rest: &str) -> Option<(String, usize)> {
    let inner = rest.strip_prefix('"')?;
    let (mut text, mut chars) = (String::new(), inner.char_indices().peekable());
    while let Some((at, c)) = chars.next() {
        match c {
            '"' => return Some((text, at + 2)),
            '\\' => match chars.next()?.1 {
                '\n' => while chars.next_if(|(_, c)| c.is_whitespace()).is_some() {},
                'n' => text.push('\n'),
                escaped => text.push(escaped),
            },
            _ => text.push(c),
        }
    }
    None
}

#[test]
fn string_literals_are_unescaped() {
    let source =
        "f(\"a \\\n   b\", '\"', r#\"c\"d\"#); // \"no\"\ng(\"e\\\"f\")\n#[cfg(test)]\nmod tests { \"no\" }";
    let found = literals(source);
    assert_eq!(
        found.iter().map(|literal| literal.text.as_str()).collect::<Vec<_>>(),
        ["a b", "c\"d", "e\"f"]
    );
    assert!(found[2].before.ends_with("g("));
}
