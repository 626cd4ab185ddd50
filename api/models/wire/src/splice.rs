//! Changes parts of a document and leaves every other byte as it is.

use std::ops::Range;

use bytes::Bytes;

/// The text that replaces a range. An empty range inserts.
pub type Edit = (Range<usize>, String);

/// Returns the pieces of the edited document. The ranges must be inside it and must not overlap.
pub fn splice(document: &Bytes, mut edits: Vec<Edit>) -> Vec<Bytes> {
    edits.sort_by_key(|(range, _)| (range.start, range.end));
    let (mut pieces, mut at) = (Vec::new(), 0);
    for (range, text) in edits {
        pieces.extend([document.slice(at..range.start), Bytes::from(text)]);
        at = range.end;
    }
    pieces.push(document.slice(at..));
    pieces.retain(|piece| !piece.is_empty());
    pieces
}
