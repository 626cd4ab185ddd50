//! Random event streams and process output: reading them in pieces gives what splitting the whole text does.

use bytes::Bytes;
use futures_util::FutureExt as _;
use only1mcp_test_support::fuzz::{JSON_WORDS, Rng, fuzz};
use tokio::io::AsyncReadExt as _;

use crate::http::{SseEvent, SseParser, TooLarge};
use crate::process::{IdScanner, Lines, OutputLine};

const EVENT_WORDS: &[&str] = &[
    "data:", "\ndata: ", "data", "\nid:", "\nretry:", "\nevent:", "message", ":", " ", "7", "+", "é", "\n",
    "\r", "\r\n", "\n\n", "\u{feff}", "\0",
];

fn events(bytes: &[u8], piece_bytes: usize, event_bytes_max: usize) -> Vec<Result<SseEvent, TooLarge>> {
    let (mut parser, mut found) = (SseParser::new(event_bytes_max), Vec::new());
    for chunk in bytes.chunks(piece_bytes) {
        parser.push(&Bytes::copy_from_slice(chunk));
        found.extend(std::iter::from_fn(|| parser.next().transpose()));
    }
    found
}

fn naive_events(text: &str) -> Vec<Result<SseEvent, TooLarge>> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text).replace("\r\n", "\n").replace('\r', "\n");
    let lines: Vec<&str> = text.lines().collect();
    let mut blocks: Vec<&[&str]> = lines.split(|line| line.is_empty()).collect();
    blocks.pop();
    let all = blocks.into_iter().filter(|block| !block.is_empty()).map(|block| {
        let values = |name: &'static str| {
            let fields = block.iter().map(|&line| line.split_once(':').unwrap_or((line, "")));
            fields
                .filter(move |field| field.0 == name)
                .map(|(_, value)| value.strip_prefix(' ').unwrap_or(value))
        };
        let data: Vec<&str> = values("data").collect();
        let is_message = matches!(values("event").next_back(), None | Some("" | "message"));
        SseEvent {
            data: (is_message && !data.is_empty()).then(|| data.join("\n").into()),
            id: values("id").rfind(|id| !id.contains('\0')).map(str::to_owned),
            retry_ms: values("retry").rev().filter(|ms| !ms.starts_with('+')).find_map(|ms| ms.parse().ok()),
        }
    });
    all.filter(|event| *event != SseEvent::default()).map(Ok).collect()
}

fn check_events(rng: &mut Rng) {
    let text = rng.some(EVENT_WORDS, 60).concat();
    let text = rng.varied(&text, EVENT_WORDS);
    let bytes = rng.corrupted(text.as_bytes());
    let (text, piece_bytes) = (String::from_utf8_lossy(&bytes), 1 + rng.below(8) + bytes.len() / 200);
    assert_eq!(events(&bytes, piece_bytes, usize::MAX), naive_events(&text), "{text:?}");
    // A byte order mark counts towards the limit until its line is complete.
    let bytes = [b"\n", bytes.as_slice()].concat();
    let bounded = events(&bytes, piece_bytes, 40);
    assert_eq!(bounded, events(&bytes, usize::MAX, 40), "{text:?}");
    let mut data = bounded.into_iter().filter_map(|event| event.ok()?.data);
    assert!(data.all(|data| data.chars().count() <= 40), "{text:?}");
}

fn check_lines(rng: &mut Rng) {
    let (id, is_request) = (rng.next(), rng.percent(30));
    let content = rng.json(3, &["id", "method"], &[r#""\",\"id\":1""#]);
    let name = if is_request { "method" } else { "result" };
    let mut members =
        [format!(r#""id": {id}"#), format!(r#""{name}":{content}"#), r#""jsonrpc":"2.0""#.into()];
    rng.shuffle(&mut members);
    let message = format!("{{{}}}\n", members.join(",").replace('\n', " "));
    assert_eq!(IdScanner::scan(&message), (!is_request).then_some(id), "{message}");

    let text = rng.varied(&message.repeat(2), JSON_WORDS);
    let (bytes, bytes_max) = (rng.corrupted(text.as_bytes()), message.len() - rng.below(3));
    let (first, second) = bytes.split_at(rng.below(bytes.len() + 1));
    let mut lines = Lines::new(first.chain(second), bytes_max);
    for line in bytes.split_inclusive(|byte| *byte == b'\n') {
        let line = line.strip_suffix(b"\n").unwrap_or(line);
        let text = String::from_utf8_lossy(line).into_owned();
        let expected = match line.len() > bytes_max {
            true => OutputLine::TooLong { answered_id: IdScanner::scan(&text) },
            false => OutputLine::Text(text),
        };
        assert_eq!(lines.next().now_or_never().unwrap(), Some(expected));
    }
    assert_eq!(lines.next().now_or_never().unwrap(), None);
}

#[test]
fn fuzz_parser_streams_do_not_depend_on_how_they_are_cut() {
    fuzz(300, |rng| {
        check_events(rng);
        check_lines(rng);
    });
}
