//! A provider's key in the pieces of a streamed text.

use bytes::Bytes;
use only1mcp_inspection::Redactor;
use only1mcp_model_wire::SseEvent;
use only1mcp_models::content::SplitSecrets;

use super::calls::{POINTERS, events, text_at};

const KEY: &str = "sk-q7Lm2xVb/9Rt4Zk8Wd3Hs";

fn framed(stream: &str) -> Vec<SseEvent> {
    stream.split_inclusive("\n\n").map(|event| SseEvent::from_bytes(Bytes::from(event.to_owned()))).collect()
}

/// Returns what has left after the last event.
fn relay(stream: &str) -> String {
    let (secrets, mut split, mut received) = (Redactor::of_token(KEY), SplitSecrets::default(), Vec::new());
    for event in framed(stream) {
        let event = SseEvent::from_bytes(secrets.bytes(event.into_bytes()));
        split.push(&secrets, event, |event| received.extend_from_slice(event.bytes()));
    }
    String::from_utf8(received).unwrap()
}

#[test]
fn at_most_three_characters_leave_however_it_is_split() {
    for (pointer, size) in POINTERS.into_iter().flat_map(|pointer| (1..40).map(move |size| (pointer, size))) {
        let text = text_at(&relay(&events(pointer, &format!("é {KEY}{KEY} end"), &[size])), pointer);
        let parts: Vec<_> = text.strip_prefix("é ").unwrap().split("[redacted]").collect();
        assert!(
            matches!(parts[..], [a, b, " end"] if "sk-".starts_with(a) && "sk-".starts_with(b)),
            "{text}"
        );
    }
}

#[test]
fn text_that_only_starts_like_it_is_unchanged() {
    for pointer in POINTERS {
        let stream = events(pointer, "keys such as sk-q7Lm3 or sk-q7", &[2]);
        assert_eq!(relay(&stream), stream);
    }
}

#[test]
fn ordinary_events_allocate_nothing() {
    let (secrets, mut split) = (Redactor::of_token(KEY), SplitSecrets::default());
    let (all, mut released) = (framed(&events(POINTERS[0], &"more text ".repeat(100), &[5])), 0);
    let count = all.len();
    let counted = allocation_counter::measure(|| {
        for event in all {
            assert_eq!(secrets.redact(event.bytes()), None);
            split.push(&secrets, event, |_| released += 1);
        }
    });
    assert!(released == count && counted.count_total < 10, "{}", counted.count_total);
}
