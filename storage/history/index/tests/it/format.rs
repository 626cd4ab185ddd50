//! Tests of the stored form: its bytes, its size, and its false positives.

use only1mcp_domain::limits::SEGMENT_EVENTS;
use only1mcp_index::{FormatError, SegmentIndex, Selector, Span};

use crate::trail::{Trail, admission, call_id, completion, encoded, index_of};

/// A segment in which calls are spread evenly over `people` and `tools`, and 50 are in flight.
fn segment(events: usize, people: u64, tools: u64) -> Vec<Vec<u8>> {
    let call = |call: u64| {
        let (caller, item) = (format!("person-{}", call % people), format!("tool-{}", call % tools));
        [admission("acme", &caller, &item, call, call), completion("acme", call - 50, call)]
    };
    encoded(&(50..).flat_map(call).take(events).collect::<Vec<_>>())
}

/// Stored indexes outlive the build that wrote them. With other fingerprints, a query would miss events.
#[test]
fn version_1_is_frozen() {
    let bytes = index_of(1, &segment(10, 2, 2)).encode();
    let hex: Vec<String> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    let golden: String = include_str!("golden/index.v1.hex").split_whitespace().collect();
    // The field `has_unknown_subjects` follows, which older nodes ignore.
    assert_eq!(hex.concat(), golden + "4001", "a change to the format needs a new version");
}

#[test]
fn other_bytes_are_refused() {
    let bytes = index_of(1, &segment(10, 2, 2)).encode();
    assert_eq!(SegmentIndex::decode([[2].as_slice(), &bytes[1..]].concat()), Err(FormatError::Version(2)));
    for bad in [&[][..], &[1], &[1, 0xff], &bytes[..bytes.len() - 1]] {
        assert_eq!(SegmentIndex::decode(bad.to_vec()), Err(FormatError::Malformed), "{bad:?}");
    }
}

#[test]
fn an_index_takes_a_few_bytes_per_call() {
    for (people, tools, bytes_max) in [(50, 50, 7), (5_000, 10_000, 15)] {
        let bytes = index_of(1, &segment(SEGMENT_EVENTS, people, tools)).encode().len();
        assert!(bytes <= bytes_max * SEGMENT_EVENTS / 2, "{bytes} bytes for {people} people");
    }
}

/// As many lookups as there are segments after a billion calls.
#[test]
fn false_positives_are_rare() {
    let trail = Trail::of(&segment(SEGMENT_EVENTS, 5_000, 10_000), SEGMENT_EVENTS);
    let is_read = |call: &u64| {
        let probe = Selector::all_tenants().field("call", &call_id(1_000_000 + call).to_string()).into();
        !trail.read(&probe, Span { from: 1, to: SEGMENT_EVENTS as u64 }, false).is_empty()
    };
    let false_positives = (0..122_000).filter(is_read).count();
    assert!(false_positives <= 15, "{false_positives}");
}
