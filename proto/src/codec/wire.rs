//! Writes and reads protobuf fields one by one, without a generated type.
//!
//! The writer produces the bytes that prost does. The reader accepts only those: fields in ascending order, each once. Its
//! caller leaves all other input to prost.

use prost::encoding::{WireType, decode_varint, encode_key, encode_varint, encoded_len_varint};

pub(super) struct Writer<'a>(pub(super) &'a mut Vec<u8>);

impl Writer<'_> {
    pub(super) fn number(&mut self, tag: u32, value: u64) {
        if value != 0 {
            encode_key(tag, WireType::Varint, self.0);
            encode_varint(value, self.0);
        }
    }

    /// Omits an empty value.
    pub(super) fn bytes(&mut self, tag: u32, value: impl AsRef<[u8]>) {
        self.optional(tag, Some(value.as_ref()).filter(|value| !value.is_empty()));
    }

    /// Writes an optional field, or one element of a repeated field.
    pub(super) fn optional(&mut self, tag: u32, value: Option<&[u8]>) {
        if let Some(value) = value {
            encode_key(tag, WireType::LengthDelimited, self.0);
            encode_varint(value.len() as u64, self.0);
            self.0.extend_from_slice(value);
        }
    }

    /// Writes what `content` writes as one field, such as a message.
    pub(super) fn nested(&mut self, tag: u32, content: impl FnOnce(&mut Self)) {
        encode_key(tag, WireType::LengthDelimited, self.0);
        let start = self.0.len();
        content(self);
        let length = (self.0.len() - start) as u64;
        encode_varint(length, self.0);
        if let Some(field) = self.0.get_mut(start..) {
            field.rotate_right(encoded_len_varint(length));
        }
    }
}

/// The fields that are not read yet. A malformed field stays there, so the caller must check what remains.
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    /// Returns the varint after the key, and what follows it, if the next field has that key.
    fn varint_after(&self, tag: u32, wire_type: WireType) -> Option<(u64, &'a [u8])> {
        let mut rest = self.0;
        let key = decode_varint_if_any(&mut rest)?;
        if key != u64::from(tag) << 3 | wire_type as u64 {
            return None;
        }
        Some((decode_varint_if_any(&mut rest)?, rest))
    }

    pub(super) fn number(&mut self, tag: u32) -> u64 {
        let Some((value, rest)) = self.varint_after(tag, WireType::Varint) else { return 0 };
        self.0 = rest;
        value
    }

    pub(super) fn optional(&mut self, tag: u32) -> Option<&'a [u8]> {
        let (length, rest) = self.varint_after(tag, WireType::LengthDelimited)?;
        let (value, rest) = rest.split_at_checked(usize::try_from(length).ok()?)?;
        self.0 = rest;
        Some(value)
    }

    pub(super) fn bytes(&mut self, tag: u32) -> &'a [u8] {
        self.optional(tag).unwrap_or_default()
    }

    pub(super) fn array<const N: usize>(&mut self, tag: u32) -> Option<[u8; N]> {
        self.bytes(tag).try_into().ok()
    }

    pub(super) fn text(&mut self, tag: u32) -> Option<&'a str> {
        str::from_utf8(self.bytes(tag)).ok()
    }

    /// The outer `None`: `read` has refused the value.
    pub(super) fn optional_with<T>(
        &mut self,
        tag: u32,
        read: impl FnOnce(&'a [u8]) -> Option<T>,
    ) -> Option<Option<T>> {
        self.optional(tag).map_or(Some(None), |value| read(value).map(Some))
    }

    pub(super) fn repeated<T>(&mut self, tag: u32, read: impl Fn(&'a [u8]) -> Option<T>) -> Option<Vec<T>> {
        let mut all = Vec::new();
        while let Some(value) = self.optional(tag) {
            all.push(read(value)?);
        }
        Some(all)
    }

    /// Returns `value` if all fields were read.
    pub(super) fn end<T>(self, value: T) -> Option<T> {
        self.0.is_empty().then_some(value)
    }
}

/// prost would allocate an error for empty input.
fn decode_varint_if_any(bytes: &mut &[u8]) -> Option<u64> {
    if bytes.is_empty() { None } else { decode_varint(bytes).ok() }
}
