//! The texts of a column in one buffer, so that storing, loading and sending them takes no work per text.

use bytes::Bytes;

use crate::batch::Malformed;

#[derive(Clone, PartialEq, prost::Message)]
pub struct Dictionary {
    #[prost(bytes = "bytes", tag = "1")]
    joined: Bytes,
    /// One byte for each text, or a little-endian `u32` if `has_long_texts`.
    #[prost(bytes = "bytes", tag = "2")]
    lengths: Bytes,
    #[prost(bool, tag = "3")]
    has_long_texts: bool,
}

impl Dictionary {
    pub fn len(&self) -> usize {
        self.lengths.len() / if self.has_long_texts { 4 } else { 1 }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns all texts without separators.
    pub fn joined(&self) -> &[u8] {
        &self.joined
    }

    /// Returns the length of each text in bytes.
    pub fn lengths(&self) -> Vec<usize> {
        if self.has_long_texts {
            self.lengths.as_chunks().0.iter().map(|length| u32::from_le_bytes(*length) as usize).collect()
        } else {
            self.lengths.iter().map(|length| usize::from(*length)).collect()
        }
    }

    pub fn texts(&self) -> Result<Vec<&str>, Malformed> {
        let mut left = std::str::from_utf8(&self.joined).map_err(|_| Malformed)?;
        let mut texts = Vec::with_capacity(self.len());
        for length in self.lengths() {
            let (text, rest) = left.split_at_checked(length).ok_or(Malformed)?;
            texts.push(text);
            left = rest;
        }
        if left.is_empty() { Ok(texts) } else { Err(Malformed) }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.joined.len() + self.lengths.len()
    }

    fn new(joined: String, lengths: &[usize]) -> Self {
        let short: Option<Vec<u8>> = lengths.iter().map(|length| u8::try_from(*length).ok()).collect();
        let has_long_texts = short.is_none();
        let long = |length: &usize| u32::try_from(*length).unwrap_or(u32::MAX).to_le_bytes();
        let lengths = short.unwrap_or_else(|| lengths.iter().flat_map(long).collect());
        Self { joined: joined.into(), lengths: lengths.into(), has_long_texts }
    }
}

impl<T: AsRef<str>> FromIterator<T> for Dictionary {
    fn from_iter<I: IntoIterator<Item = T>>(texts: I) -> Self {
        let (mut joined, mut lengths) = (String::new(), Vec::new());
        for text in texts {
            joined.push_str(text.as_ref());
            lengths.push(text.as_ref().len());
        }
        Self::new(joined, &lengths)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_round_trip_with_both_widths_of_lengths() {
        for (longest, width) in [(255, 1), (256, 4)] {
            let long = "x".repeat(longest);
            let texts = vec!["é", "", long.as_str()];
            let dictionary: Dictionary = texts.iter().collect();
            assert_eq!((dictionary.len(), dictionary.bytes()), (3, 2 + longest + 3 * width));
            assert_eq!(dictionary.texts(), Ok(texts));
        }
    }

    #[test]
    fn lengths_must_cover_the_buffer_with_whole_characters() {
        for lengths in [[1, 2], [2, 0], [2, 2]] {
            assert_eq!(Dictionary::new("éa".to_owned(), &lengths).texts(), Err(Malformed));
        }
    }
}
