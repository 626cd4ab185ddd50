//! Compares distinguished names whatever their case, spacing and escaping. Source: RFC 4514, and RFC 1779 for the
//! quoted values and spaces that some servers still send.

/// The relative names of a DN, leaf first. Each is a sorted list of attribute types and unescaped values.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Dn(Vec<Vec<(String, String)>>);

impl Dn {
    /// Returns the form for comparisons, in lower case.
    pub fn normalized(text: &str) -> Self {
        let relative_name = |part| {
            let mut pairs: Vec<_> = pairs(part).map(|(name, value)| (name, value.to_lowercase())).collect();
            pairs.sort();
            pairs
        };
        Self(split(text, ',').into_iter().filter(|part| !part.trim().is_empty()).map(relative_name).collect())
    }

    /// Whether this is `base` or an entry below it.
    pub fn is_within(&self, base: &Self) -> bool {
        self.0.ends_with(&base.0)
    }
}

/// The `cn` in the first relative name, unescaped.
pub(crate) fn common_name(dn: &str) -> Option<String> {
    pairs(split(dn, ',').first()?).find(|(name, _)| name == "cn").map(|(_, value)| value)
}

fn pairs(relative_name: &str) -> impl Iterator<Item = (String, String)> {
    split(relative_name, '+').into_iter().map(|pair| {
        let (name, value) = pair.split_once('=').unwrap_or(("", pair));
        (name.trim().to_ascii_lowercase(), unescape(value))
    })
}

/// Splits at separators that are neither escaped nor quoted.
fn split(text: &str, separator: char) -> Vec<&str> {
    let (mut is_escaped, mut is_quoted) = (false, false);
    let is_separator = |c: char| {
        let is_literal = is_escaped;
        is_escaped = !is_literal && c == '\\';
        is_quoted ^= !is_literal && c == '"';
        !is_literal && !is_quoted && c == separator
    };
    text.split(is_separator).collect()
}

/// Drops quotes and unescaped spaces at both ends, and resolves `\,` and `\2c`.
fn unescape(value: &str) -> String {
    let (mut bytes, mut length) = (Vec::new(), 0);
    let mut rest = value.trim_start_matches(' ').as_bytes();
    while let [first, tail @ ..] = rest {
        rest = tail;
        match (first, tail) {
            (b'"', _) => {}
            (b'\\', [escaped, after @ ..]) => {
                let code = tail.get(..2).and_then(|pair| base16ct::mixed::decode_vec(pair).ok()?.pop());
                bytes.push(code.unwrap_or(*escaped));
                rest = after.get(usize::from(code.is_some())..).unwrap_or_default();
            }
            _ => bytes.push(*first),
        }
        if *first != b' ' {
            length = bytes.len();
        }
    }
    bytes.truncate(length);
    String::from_utf8_lossy(&bytes).into_owned()
}
