//! Random process output: reading it in pieces gives what splitting the whole text does.

use futures_util::FutureExt as _;
use only1mcp_test_support::fuzz::{JSON_WORDS, Rng, fuzz};
use tokio::io::AsyncReadExt as _;

use crate::process::{IdScanner, Lines, OutputLine};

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
fn fuzz_parser_lines_do_not_depend_on_how_they_are_cut() {
    fuzz(300, check_lines);
}
