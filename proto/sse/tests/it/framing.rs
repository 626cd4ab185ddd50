//! The framing of event streams.

use only1mcp_sse::{EventTooLarge, SseEvent, SseFramer};

fn split(stream: &str, chunk_bytes: usize, event_bytes_max: usize) -> Result<Vec<SseEvent>, EventTooLarge> {
    let (mut framer, mut events) = (SseFramer::new(event_bytes_max), Vec::new());
    for chunk in stream.as_bytes().chunks(chunk_bytes) {
        framer.push(chunk.to_vec().into());
        while let Some(event) = framer.next_event()? {
            events.push(event);
        }
    }
    events.extend(framer.finish());
    Ok(events)
}

#[test]
fn events_do_not_depend_on_chunks_or_line_endings() {
    for ending in ["\n", "\r\n", "\r"] {
        let stream =
            "\u{feff}event: a\ndata: é\n\n: ping\n\ndata:1\ndatabase: x\ndata\ndata:  2\n\ndata: cut";
        let stream = stream.replace('\n', ending);
        for chunk_bytes in 1..=stream.len() {
            let events = split(&stream, chunk_bytes, 100).unwrap();
            assert_eq!(events.iter().map(SseEvent::name).collect::<Vec<_>>(), [Some("a"), None, None, None]);
            assert_eq!(
                events.iter().map(SseEvent::data).collect::<Vec<_>>(),
                ["é", "", "1\n\n 2", "cut"].map(str::as_bytes)
            );
            assert_eq!(
                events.into_iter().flat_map(SseEvent::into_bytes).collect::<Vec<_>>(),
                stream.as_bytes()
            );
        }
    }
}

#[test]
fn the_limit_applies_to_each_event() {
    for chunk_bytes in [1, 4, 100] {
        assert_eq!(split("data: 12\n\ndata: 34\n\n", chunk_bytes, 10).unwrap().len(), 2);
        assert_eq!(split("data: 123\n\n", chunk_bytes, 10), Err(EventTooLarge));
        assert_eq!(split("data: 12345", chunk_bytes, 10), Err(EventTooLarge));
    }
}

#[test]
fn a_long_event_has_the_same_content_and_bound_in_any_chunks() {
    let long: String = (0..4_000).map(|number| format!("{number} ")).collect();
    let first = SseEvent::from_bytes(format!("data: a\r\ndata: {long}\r\n\n").into());
    let (second, bytes) = (SseEvent::new(None, b"b"), first.bytes().len());
    let stream = [first.bytes().as_ref(), second.bytes()].concat();
    for chunk_bytes in [1, 7, 1_000, 4_096, stream.len()] {
        for (bytes_max, expected) in
            [(bytes, Ok(first.clone())), (bytes - 1, Err(EventTooLarge)), (bytes / 2, Err(EventTooLarge))]
        {
            let (mut framer, mut found) = (SseFramer::new(bytes_max), Vec::new());
            for chunk in stream.chunks(chunk_bytes) {
                framer.push(chunk.to_vec().into());
                found.extend(std::iter::from_fn(|| framer.next_event().transpose()));
                assert!(framer.buffered_bytes() <= bytes_max);
            }
            assert_eq!(found, [expected, Ok(second.clone())], "chunks of {chunk_bytes}, at most {bytes_max}");
        }
    }
}

#[test]
fn new_data_keeps_other_fields_and_cannot_end_the_event() {
    let event = SseEvent::from_bytes("id: 7\r\ndata: a\r\nevent: e\r\n\r\n".into()).with_data(b"b\n\nc");
    assert_eq!(event.into_bytes(), "id: 7\nevent: e\ndata: b\ndata: \ndata: c\n\n");
}
