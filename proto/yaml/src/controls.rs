//! Carries control characters past the parser, which refuses them even in quotes. JSON allows most of them, and text
//! that was once decoded wrongly is full of them.

use std::borrow::Cow;

/// The start of a Unicode plane that has no characters.
const MASK: u32 = 0x4_0000;

fn is_refused(code: u32) -> bool {
    matches!(code, 0x01..=0x08 | 0x0b | 0x0c | 0x0e..=0x1f | 0x7f..=0x84 | 0x86..=0x9f | 0xfffe | 0xffff)
}

/// Replaces each control character with one that the parser accepts.
pub fn mask_controls(text: &str) -> Cow<'_, str> {
    replace(text, |code| is_refused(code).then_some(code + MASK))
}

/// Reverses [`mask_controls`] in a parsed string.
pub fn unmask_controls(text: &str) -> Cow<'_, str> {
    replace(text, |code| code.checked_sub(MASK).filter(|code| is_refused(*code)))
}

fn replace(text: &str, replacement: impl Fn(u32) -> Option<u32>) -> Cow<'_, str> {
    let replaced = |c: char| replacement(c.into()).and_then(char::from_u32);
    if text.contains(|c| replaced(c).is_some()) {
        text.chars().map(|c| replaced(c).unwrap_or(c)).collect()
    } else {
        text.into()
    }
}
