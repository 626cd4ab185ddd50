//! The encodings of text. Each decoder keeps a map back to its source.

pub(crate) mod base64;
pub(crate) mod characters;
pub(crate) mod escapes;
pub(crate) mod layer;
pub(crate) mod percent;
pub(crate) mod prefixes;
pub(crate) mod runs;
