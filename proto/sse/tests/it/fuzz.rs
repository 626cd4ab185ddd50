//! Random event streams: reading them in chunks gives what splitting the whole text does.

use only1mcp_sse::{EventTooLarge, SseEvent, SseFramer};
use only1mcp_test_support::fuzz::fuzz;

const WORDS: &[&str] = &[
    "data:", "\ndata: ", "data", "\nid:", "\nretry:", "\nevent:", "message", ":", " ", "7", "+", "é", "\n",
    "\r", "\r\n", "\n\n", "\0",
];
const BYTES_MAX: usize = 40;

/// Name, data, id and retry.
type Fields = (Option<String>, Option<String>, Option<String>, Option<u64>);

fn events(bytes: &[u8], chunk_bytes: usize, event_bytes_max: usize) -> Vec<Result<SseEvent, EventTooLarge>> {
    let (mut framer, mut found) = (SseFramer::new(event_bytes_max), Vec::new());
    for chunk in bytes.chunks(chunk_bytes) {
        framer.push(chunk.to_vec().into());
        found.extend(std::iter::from_fn(|| framer.next_event().transpose()));
    }
    found
}

fn fields(event: &SseEvent) -> Fields {
    let (fields, text) = (event.fields(), |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned());
    (fields.name.map(text), fields.data.as_deref().map(text), fields.id.map(text), fields.retry_ms)
}

fn naive_fields(text: &str) -> Vec<Fields> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let lines: Vec<&str> = text.lines().collect();
    let mut blocks: Vec<&[&str]> = lines.split(|line| line.is_empty()).collect();
    blocks.pop();
    let all = blocks.into_iter().map(|block| {
        let values = |name: &'static str| {
            let fields = block.iter().map(|&line| line.split_once(':').unwrap_or((line, "")));
            fields
                .filter(move |field| field.0 == name)
                .map(|(_, value)| value.strip_prefix(' ').unwrap_or(value))
        };
        let data: Vec<&str> = values("data").collect();
        (
            values("event").next_back().map(str::to_owned),
            (!data.is_empty()).then(|| data.join("\n")),
            values("id").rfind(|id| !id.contains('\0')).map(str::to_owned),
            values("retry").rev().filter(|ms| !ms.starts_with('+')).find_map(|ms| ms.parse().ok()),
        )
    });
    all.collect()
}

#[test]
fn fuzz_parser_events_do_not_depend_on_how_they_are_cut() {
    fuzz(300, |rng| {
        let text = rng.some(WORDS, 60).concat();
        let text = rng.varied(&text, WORDS);
        let bytes = [&rng.corrupted(text.as_bytes())[..], b"\n\n\n"].concat();
        let (text, chunk_bytes) = (String::from_utf8_lossy(&bytes), 1 + rng.below(8) + bytes.len() / 200);
        let all: Vec<SseEvent> = events(&bytes, chunk_bytes, usize::MAX).into_iter().flatten().collect();
        // A byte order mark is skipped before every event, not only before the first.
        if !text.contains('\u{feff}') {
            assert_eq!(all.iter().map(fields).collect::<Vec<_>>(), naive_fields(&text), "{text:?}");
        }
        let bounded =
            |event: SseEvent| (event.bytes().len() <= BYTES_MAX).then_some(event).ok_or(EventTooLarge);
        assert_eq!(events(&bytes, chunk_bytes, BYTES_MAX), Vec::from_iter(all.into_iter().map(bounded)));
    });
}
