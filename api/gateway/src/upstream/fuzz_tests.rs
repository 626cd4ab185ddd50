//! Random input for the parsers of events and messages. `PROPTEST_CASES=1000000` makes a long run of it.

use bytes::Bytes;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::Value;

use super::sse::{SseEvent, SseParser, TooLarge};
use crate::json::Message;

const OF_EVENTS: &[&[u8]] = &[
    b"data:",
    b"id:",
    b"retry:",
    b"event:",
    b"message",
    b":",
    b" ",
    b"7",
    b"\n",
    b"\r",
    b"\n\n",
    b"\xef\xbb\xbf",
    b"\xff",
    b"\0",
];
const OF_JSON: &[&str] =
    &["", "{", "}", "[", "]", "\"", "\\", ",", ":", " ", "\n", "1", "\\u0061", "\"name\":2,", "null"];
const MESSAGE: &str =
    r#"{"jsonrpc":"2.0","id":1,"method":"m","params":{"name":"a\"}","arguments":{"x":[1,{"y":null}]}}}"#;

fn events(bytes: &[u8], piece: usize) -> Vec<Result<SseEvent, TooLarge>> {
    let (mut parser, mut found) = (SseParser::new(40), Vec::new());
    for chunk in bytes.chunks(piece) {
        parser.push(&Bytes::copy_from_slice(chunk));
        found.extend(std::iter::from_fn(|| parser.next().transpose()));
    }
    found
}

proptest! {
    #[test]
    fn events_do_not_depend_on_how_a_stream_is_cut(parts in vec(select(OF_EVENTS), 0..80), piece in 1..9_usize) {
        let bytes = [b"\xef\xbb\xbf\n", parts.concat().as_slice()].concat();
        prop_assert_eq!(events(&bytes, piece), events(&bytes, usize::MAX));
    }

    #[test]
    fn a_message_that_is_taken_means_what_its_text_does(edits in vec((any::<Index>(), 0..2_usize, select(OF_JSON)), 0..4)) {
        let mut text = MESSAGE.to_owned();
        for (at, length, part) in edits {
            let at = at.index(text.len());
            text.replace_range(at..at + length, part);
        }
        if let Ok(message) = Message::parse(text.clone()) {
            let (meant, line): (Value, _) = (serde_json::from_str(&text)?, message.object.to_line().into_bytes());
            prop_assert!(!line.contains(&b'\n'));
            prop_assert_eq!(&serde_json::from_slice::<Value>(&line)?, &meant);
            if let Some(name) = message.params().and_then(|params| params.text("name")) {
                prop_assert_eq!(&meant["params"]["name"], &name);
            }
        }
    }
}
