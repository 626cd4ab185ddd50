//! Masks the consecutive parts of a JSON object, such as streamed tool arguments, so that the whole stays valid.

use std::ops::Range;

use only1mcp_detectors::{Match, placeholder};

/// The position after the parts so far.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum PartialJson {
    #[default]
    Start,
    NotJson,
    Structure,
    Text,
    /// An escape is kept or masked as a whole.
    Escape {
        is_masked: bool,
        characters_left: u8,
    },
}

impl PartialJson {
    /// Returns the contents of the strings in the `text` that follows. The first and the last can be incomplete.
    pub(crate) fn strings(self, text: &str) -> impl Iterator<Item = Range<usize>> {
        let (mut at, mut is_inside) = match self {
            Self::Start if text.trim_start().starts_with('{') => (0, false),
            Self::Start | Self::NotJson => (text.len(), false),
            Self::Structure => (0, false),
            Self::Text => (0, true),
            Self::Escape { characters_left, .. } => (text.ceil_char_boundary(characters_left.into()), true),
        };
        let bytes = text.as_bytes();
        std::iter::from_fn(move || {
            if !std::mem::take(&mut is_inside) {
                at += memchr::memchr(b'"', bytes.get(at..)?)? + 1;
            }
            let start = at;
            while let Some(byte) = bytes.get(at).filter(|byte| **byte != b'"') {
                at += if *byte == b'\\' { 2 } else { 1 };
            }
            let end = at.min(bytes.len());
            at += 1;
            Some(start..end)
        })
    }

    /// `matches` are sorted by their start. Returns `None` if the text is not a JSON object.
    pub(crate) fn mask(&mut self, part: &str, matches: &[Match<'_>]) -> Option<String> {
        let (mut masked, mut matches) = (String::new(), matches.iter().peekable());
        // Where the current number or word begins in `masked`, and whether the last character was replaced.
        let (mut scalar_start, mut is_masking) = (0, false);
        for (at, one) in part.char_indices() {
            while matches.next_if(|found| found.range.end <= at).is_some() {}
            let found = matches.peek().filter(|found| found.range.start <= at);
            let next = match (*self, one) {
                (Self::Start | Self::Structure, ' ' | '\t' | '\r' | '\n') => *self,
                (Self::Start, '{')
                | (Self::Structure, '{' | '}' | '[' | ']' | ':' | ',')
                | (Self::Text, '"') => Self::Structure,
                (Self::Structure, '"') => Self::Text,
                (Self::Start | Self::NotJson, _) => {
                    *self = Self::NotJson;
                    return None;
                }
                (Self::Structure, _) => {
                    match found {
                        _ if is_masking => {}
                        Some(found) => {
                            masked.replace_range(scalar_start.., &format!("\"{}\"", placeholder(found.kind)));
                            is_masking = true;
                        }
                        None => masked.push(one),
                    }
                    continue;
                }
                (Self::Text, _) => {
                    match found {
                        Some(found) if !is_masking || found.range.start == at => {
                            masked += &placeholder(found.kind)
                        }
                        Some(_) => {}
                        None => masked.push(one),
                    }
                    is_masking = found.is_some();
                    if one == '\\' {
                        *self = Self::Escape { is_masked: is_masking, characters_left: 1 };
                    }
                    continue;
                }
                (Self::Escape { is_masked, characters_left }, _) => {
                    masked.extend((!is_masked).then_some(one));
                    *self = match (one, characters_left) {
                        ('u', 1) => Self::Escape { is_masked, characters_left: 4 },
                        (_, 0 | 1) => Self::Text,
                        _ => Self::Escape { is_masked, characters_left: characters_left - 1 },
                    };
                    continue;
                }
            };
            masked.push(one);
            (*self, scalar_start, is_masking) = (next, masked.len(), false);
        }
        Some(masked)
    }
}
