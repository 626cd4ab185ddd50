//! Finds handwritten conversions in the codec that `messages!` can generate.

use std::collections::BTreeSet;

/// A function whose body is one struct literal, in which each field comes from one field of the argument.
struct Conversion<'a> {
    line: usize,
    /// Each field of the result, with the field of the argument that it reads.
    fields: BTreeSet<(&'a str, &'a str)>,
}

/// Returns one sentence for each pair of inverse conversions in the file `name`.
pub fn broken_rules(name: &str, bytes: &[u8]) -> Vec<String> {
    let Some(text) = str::from_utf8(bytes).ok().filter(|_| name.starts_with("proto/src/codec/")) else {
        return Vec::new();
    };
    let all: Vec<Conversion<'_>> =
        text.match_indices("fn ").filter_map(|(start, _)| conversion(text, start)).collect();
    let has_later_inverse = |one: &&Conversion<'_>| {
        let inverse: BTreeSet<_> = one.fields.iter().map(|(to, from)| (*from, *to)).collect();
        all.iter().any(|other| other.line > one.line && other.fields == inverse)
    };
    let report = |one: &Conversion<'_>| format!("{name}:{} converts field by field; use messages!", one.line);
    all.iter().filter(has_later_inverse).map(report).collect()
}

fn conversion(text: &str, start: usize) -> Option<Conversion<'_>> {
    let (before, function) = text.split_at_checked(start)?;
    let (signature, body) = function.split_once('{')?;
    let (argument, _) = signature.split_once('(')?.1.split_once(':')?;
    let (prefix, literal) = body.split_once('{')?;
    // Only `Ok(`, `Box::new(` and a type may precede the literal.
    if !prefix.trim().chars().all(|c| is_word(c) || "(:".contains(c)) {
        return None;
    }
    let field = |initializer| {
        let (to, value) = str::split_once(initializer, ':')?;
        Some((to.trim(), only_field_read(value, argument)?))
    };
    let fields: BTreeSet<_> = initializers(literal)?.into_iter().map(field).collect::<Option<_>>()?;
    (!fields.is_empty()).then(|| Conversion { line: before.matches('\n').count() + 1, fields })
}

/// Splits the text after the opening brace of a struct literal at the literal's own commas.
fn initializers(literal: &str) -> Option<Vec<&str>> {
    let (mut all, mut start, mut open) = (Vec::new(), 0, 0_usize);
    for (at, c) in literal.char_indices() {
        match c {
            // As in `::<log::Kind, _>`.
            ',' if literal.get(at..)?.starts_with(", _>") => {}
            ',' | '}' if open == 0 => {
                all.extend(literal.get(start..at).filter(|text| !text.trim().is_empty()));
                if c == '}' {
                    return Some(all);
                }
                start = at + 1;
            }
            '(' | '[' | '{' => open += 1,
            ')' | ']' | '}' => open = open.checked_sub(1)?,
            _ => {}
        }
    }
    None
}

fn only_field_read<'a>(value: &'a str, argument: &str) -> Option<&'a str> {
    let read = value.match_indices(argument).filter_map(|(at, _)| {
        let (before, rest) = value.split_at_checked(at)?;
        let rest = rest.strip_prefix(argument)?.trim_start().strip_prefix('.')?;
        rest.split(|c| !is_word(c)).next().filter(|_| !before.ends_with(is_word))
    });
    let mut read: BTreeSet<&str> = read.collect();
    read.pop_first().filter(|_| read.is_empty())
}

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || "_#".contains(c)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAIR: &str = r#"
impl From<&Hold> for log::Hold {
    fn from(hold: &Hold) -> Self {
        Self { kind: log::Kind::from(hold.kind).into(), end_ms: hold.end.0, parts: write(&hold.parts) }
    }
}

fn read_hold(wire: log::Hold) -> Decoded<Hold> {
    Ok(Hold {
        kind: enumeration::<log::Kind, _>("Hold.kind", wire.kind)?,
        end: TimestampMs(wire.end_ms),
        parts: wire
            .parts
            .into_iter()
            .map(TryInto::try_into)
            .collect::<Result<_, _>>()?,
    })
}"#;

    #[test]
    fn inverse_conversions_are_reported_in_the_codec_only() {
        assert_eq!(
            broken_rules("proto/src/codec/a.rs", PAIR.as_bytes()),
            ["proto/src/codec/a.rs:3 converts field by field; use messages!"]
        );
        assert!(broken_rules("api/admin/src/a.rs", PAIR.as_bytes()).is_empty());
    }

    #[test]
    fn conversions_that_the_macro_cannot_express_are_accepted() {
        for (reason, old, new) in [
            ("a check comes first", "Ok(Hold {", "check(&wire)?;\n    Ok(Hold {"),
            ("two fields become one", "wire.end_ms", "wire.end_ms + wire.extra_ms"),
            ("only one side has a field", "Self { kind", "Self { value: String::new(), kind"),
            ("there is no inverse", "end: TimestampMs(wire.end_ms),", ""),
        ] {
            let text = PAIR.replace(old, new);
            assert!(broken_rules("proto/src/codec/a.rs", text.as_bytes()).is_empty(), "{reason}");
        }
    }
}
