//! Unicode normalization, which some servers and file systems apply to names. Source: Unicode Standard Annex 15.

use unicode_normalization::UnicodeNormalization as _;

/// Returns the NFKC form, in which texts are equal if they are in any other form. It adds no wildcard.
pub(in crate::decide) fn nfkc(text: String) -> String {
    if text.is_ascii() {
        return text;
    }
    let pieces = text.split('*').map(|piece| piece.nfkc().collect::<String>().replace('*', "%2A"));
    pieces.collect::<Vec<_>>().join("*")
}

/// Whether normalization could change the text once it is decoded.
pub(in crate::decide) fn may_have_unicode(text: &str) -> bool {
    !text.is_ascii() || text.contains('%')
}
