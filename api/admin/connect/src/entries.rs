//! Counts the messages in the lists of an encoded request. An empty one takes two bytes, and up to about a kilobyte when
//! it is decoded, so the size of a request does not bound its memory.

use only1mcp_proto::grpc::SMALL_REQUEST_BYTES_MAX;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};

use crate::descriptors;
use crate::request::Encoding;

/// `Apply` takes 200,000 records, and some of them have lists of their own.
const ENTRIES_MAX: usize = 500_000;
/// A request with more is large, whatever its size.
const SMALL_ENTRIES_MAX: usize = 10_000;
/// A JSON value takes two bytes or more, and up to a few hundred when it is parsed.
pub(crate) const JSON_VALUES_MAX: usize = 1_500_000;
/// The decoder refuses deeper messages.
const DEPTH_MAX: usize = 100;

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("has more than {ENTRIES_MAX} entries in its lists; split it")]
pub struct TooManyEntries;

/// Checks an encoded request of the method at `path`. What is malformed is left to the decoder to report.
pub fn check_entries(path: &str, request: &[u8]) -> Result<(), TooManyEntries> {
    check_at_most(path, request, is_message_list, ENTRIES_MAX)
}

/// Whether decoding a request of the method at `path` takes much memory, by its bytes or its entries.
pub fn is_large(path: &str, request: &[u8]) -> bool {
    request.len() > SMALL_REQUEST_BYTES_MAX
        || (request.len() > 2 * SMALL_ENTRIES_MAX
            && check_at_most(path, request, is_message_list, SMALL_ENTRIES_MAX).is_err())
}

/// A request that is not decoded yet.
#[derive(Clone, Copy)]
pub struct EncodedRequest<'a> {
    /// The method's path.
    pub path: &'a str,
    pub(crate) content: &'a [u8],
    pub(crate) encoding: Encoding,
}

impl<'a> EncodedRequest<'a> {
    pub fn protobuf(path: &'a str, content: &'a [u8]) -> Self {
        Self { path, content, encoding: Encoding::Protobuf }
    }

    /// Whether it has more than `max` JSON values, or strings and messages.
    pub fn has_more_values_than(self, max: usize) -> bool {
        match self.encoding {
            Encoding::Json => count_json_values(self.content) > max,
            Encoding::Protobuf => check_at_most(self.path, self.content, |_| true, max).is_err(),
        }
    }
}

/// Selects the fields that count as entries.
type Counted = fn(&FieldDescriptor) -> bool;

fn is_message_list(field: &FieldDescriptor) -> bool {
    field.is_list() && field.kind().as_message().is_some()
}

fn check_at_most(
    path: &str,
    request: &[u8],
    counted: Counted,
    mut left: usize,
) -> Result<(), TooManyEntries> {
    let method = descriptors::methods().into_iter().find(|method| descriptors::path(method) == path);
    method.map_or(Ok(()), |method| count(&method.input(), request, counted, DEPTH_MAX, &mut left))
}

/// Counts the elements and members in JSON without parsing it. An empty array or object counts as having one.
pub(crate) fn count_json_values(json: &[u8]) -> usize {
    let (mut bytes, mut is_in_string, mut values) = (json.iter(), false, 0);
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => drop(bytes.next()),
            b',' | b'[' | b'{' if !is_in_string => values += 1,
            _ => {}
        }
    }
    values
}

/// Subtracts the message's entries from `left`.
fn count(
    message: &MessageDescriptor,
    mut bytes: &[u8],
    counted: Counted,
    depth_left: usize,
    left: &mut usize,
) -> Result<(), TooManyEntries> {
    while let Some((number, content)) = next_delimited(&mut bytes) {
        let Some(field) = message.get_field(number) else { continue };
        if counted(&field) {
            *left = left.checked_sub(1).ok_or(TooManyEntries)?;
        }
        let Kind::Message(inner) = field.kind() else { continue };
        if let Some(depth_left) = depth_left.checked_sub(1) {
            count(&inner, content, counted, depth_left, left)?;
        }
    }
    Ok(())
}

/// Returns the number and content of the next length-delimited field; `None` at the end, or at a malformed field.
fn next_delimited<'b>(bytes: &mut &'b [u8]) -> Option<(u32, &'b [u8])> {
    while !bytes.is_empty() {
        let (number, wire_type) = decode_key(bytes).ok()?;
        if wire_type == WireType::LengthDelimited {
            let length = usize::try_from(decode_varint(bytes).ok()?).ok()?;
            let (content, rest) = bytes.split_at_checked(length)?;
            *bytes = rest;
            return Some((number, content));
        }
        skip_field(wire_type, number, bytes, DecodeContext::default()).ok()?;
    }
    None
}

#[cfg(test)]
mod tests {
    use only1mcp_proto::admin as pb;
    use prost::Message as _;

    use super::*;

    const APPLY: &str = "/only1mcp.admin.v1.Records/Apply";

    fn one_record() -> Vec<u8> {
        pb::ApplyRequest { records: vec![Default::default()], ..Default::default() }.encode_to_vec()
    }

    #[test]
    fn entries_max() {
        let flag = pb::ApplyRequest { dry_run: true, ..Default::default() }.encode_to_vec();
        for (entries, expected) in [(ENTRIES_MAX, Ok(())), (ENTRIES_MAX + 1, Err(TooManyEntries))] {
            let request = [flag.clone(), one_record().repeat(entries)].concat();
            assert_eq!(check_entries(APPLY, &request), expected);
        }
        assert_eq!(check_entries(APPLY, &[0xff]), Ok(()));
    }

    #[test]
    fn json_values_max() {
        assert_eq!(count_json_values(br#"{"a": [1, "\",[{", "\\"], "b": 2}"#), 5);
        let input = descriptors::methods().remove(0).input();
        for (values, is_refused) in [(JSON_VALUES_MAX, false), (JSON_VALUES_MAX + 1, true)] {
            // The parser stops at the first byte.
            let error = crate::json::read(&input, ",0".repeat(values).as_bytes()).unwrap_err();
            assert_eq!(error.to_string().contains("values; split it"), is_refused, "{error}");
        }
    }

    #[test]
    fn lists_of_nested_messages_count_too() {
        let methods = descriptors::methods();
        let mut fields = methods.iter().flat_map(|method| method.input().fields().collect::<Vec<_>>());
        let holds_apply = |field: &prost_reflect::FieldDescriptor| {
            field.kind().as_message().is_some_and(|inner| inner.name() == "ApplyRequest")
        };
        let field = fields.find(holds_apply).unwrap();
        let mut request = Vec::new();
        prost::encoding::bytes::encode(field.number(), &one_record().repeat(3), &mut request);
        assert_eq!(
            count(field.parent_message(), &request, is_message_list, DEPTH_MAX, &mut 2),
            Err(TooManyEntries)
        );
        assert_eq!(count(field.parent_message(), &request, is_message_list, DEPTH_MAX, &mut 4), Ok(()));
    }
}
