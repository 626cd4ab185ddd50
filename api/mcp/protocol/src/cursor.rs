//! The cursor of a merged list's next page. It is opaque to clients, small, and valid on any node.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use only1mcp_domain::ids::UpstreamId;

use crate::list_kind::ListKind;

const TEXT_BYTES_MAX: usize = 128;

/// The position after the first `ordinal` items of `upstream`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cursor {
    pub upstream: UpstreamId,
    pub ordinal: u32,
}

impl Cursor {
    pub fn text(&self, kind: ListKind) -> String {
        URL_SAFE_NO_PAD.encode(format!("{}/{}/{}", kind.method(), self.upstream, self.ordinal))
    }

    /// Returns `None` if this kind of list never issued such a cursor.
    pub fn parse(kind: ListKind, text: &str) -> Option<Self> {
        if text.len() > TEXT_BYTES_MAX {
            return None;
        }
        let plain = String::from_utf8(URL_SAFE_NO_PAD.decode(text).ok()?).ok()?;
        let (upstream, ordinal) = plain.strip_prefix(kind.method())?.strip_prefix('/')?.split_once('/')?;
        Some(Self { upstream: UpstreamId::new(upstream).ok()?, ordinal: ordinal.parse().ok()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cursor_is_valid_for_its_own_list_only() {
        let cursor = Cursor { upstream: UpstreamId::new("files").unwrap(), ordinal: 7 };
        let text = cursor.text(ListKind::Tools);
        assert_eq!(Cursor::parse(ListKind::Tools, &text), Some(cursor));
        assert_eq!(Cursor::parse(ListKind::Prompts, &text), None);
        assert_eq!(Cursor::parse(ListKind::Tools, "x"), None);
        assert_eq!(Cursor::parse(ListKind::Tools, &"A".repeat(TEXT_BYTES_MAX + 1)), None);
    }
}
