//! The tail of a process's standard error, kept to explain its failure.

use std::collections::VecDeque;

use only1mcp_domain::model::Upstream;
use only1mcp_domain::redact::Secrets;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt as _};

const CHUNK_BYTES: usize = 2_048;
/// The most bytes that are kept. The oldest are dropped first.
const KEPT_BYTES_MAX: usize = 8_192;
/// The longest text that is shown. The cause is in the first words or in the last ones, depending on the program's
/// language.
const SHOWN_CHARS_MAX: usize = 600;

pub(crate) struct StderrLog {
    stored: Secrets,
    all: Secrets,
    kept: Mutex<StderrTail>,
}

#[derive(Default)]
struct StderrTail {
    bytes: VecDeque<u8>,
    /// Earlier output was dropped.
    is_cut: bool,
}

impl StderrLog {
    pub(super) fn new(upstream: &Upstream) -> Self {
        Self { stored: Secrets::stored(upstream), all: Secrets::all(upstream), kept: Mutex::default() }
    }

    /// Reads until the stream ends, so that the process never blocks on writing to it.
    pub(crate) async fn collect(&self, stream: &mut (impl AsyncRead + Unpin), upstream: &str) {
        let mut chunk = [0u8; CHUNK_BYTES];
        while let Ok(length @ 1..) = stream.read(&mut chunk).await {
            let output = chunk.get(..length).unwrap_or_default();
            let text = || self.all.redact(&String::from_utf8_lossy(output));
            tracing::debug!(upstream, text = text().trim_end(), "standard error");
            self.keep(output);
        }
    }

    fn keep(&self, output: &[u8]) {
        let mut kept = self.kept.lock();
        kept.bytes.extend(output);
        let over = kept.bytes.len().saturating_sub(KEPT_BYTES_MAX);
        if over > 0 {
            kept.bytes.drain(..over);
            kept.is_cut = true;
        }
    }

    /// Returns the output for operators who may change the upstream and so see its arguments. It is on one line,
    /// without other secrets, escape sequences and control characters. `None` if there was no output.
    pub(super) fn for_operators(&self) -> Option<String> {
        self.redacted(&self.stored)
    }

    /// Returns the output for the log, without any secrets.
    pub(super) fn for_log(&self) -> Option<String> {
        self.redacted(&self.all)
    }

    fn redacted(&self, secrets: &Secrets) -> Option<String> {
        let kept = self.kept.lock();
        let bytes: Vec<u8> = kept.bytes.iter().copied().collect();
        let is_cut = kept.is_cut;
        drop(kept);
        let text = String::from_utf8_lossy(&bytes);
        // The first line may begin in the middle of a secret, which would not be recognized.
        let text = if is_cut { text.split_once('\n').map_or("", |(_, rest)| rest) } else { &*text };
        let text = secrets.redact(&without_escapes(text));
        let visible = |c: char| if c.is_control() { ' ' } else { c };
        let text: String = text.chars().filter(|c| !is_invisible(*c)).map(visible).collect();
        let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
        (!text.is_empty()).then(|| shorten(&text))
    }
}

/// Whether `c` is an invisible character that changes how the text around it is shown.
fn is_invisible(c: char) -> bool {
    matches!(c, '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
}

fn shorten(text: &str) -> String {
    let count = text.chars().count();
    if count <= SHOWN_CHARS_MAX {
        return text.to_owned();
    }
    let half = SHOWN_CHARS_MAX / 2;
    let (head, tail): (String, String) =
        (text.chars().take(half).collect(), text.chars().skip(count - half).collect());
    format!("{head} … {tail}")
}

/// Removes escape sequences.
/// Source: ECMA-48 (colours and cursor moves) and xterm (titles).
fn without_escapes(text: &str) -> String {
    let (mut out, mut chars) = (String::with_capacity(text.len()), text.chars().peekable());
    while let Some(c) = chars.next() {
        if c != '\u{1b}' {
            out.push(c);
            continue;
        }
        match chars.next() {
            Some('[') => while chars.next().is_some_and(|c| !('@'..='~').contains(&c)) {},
            Some(']') => {
                while chars.next().is_some_and(|c| c != '\u{7}' && c != '\u{1b}') {}
                chars.next_if_eq(&'\\');
            }
            Some(_) | None => {}
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use only1mcp_domain::model::Transport;

    use super::*;
    use crate::fixtures::upstream;

    fn stderr_log(secret: &str) -> StderrLog {
        let env = BTreeMap::from([("KEY".to_owned(), secret.to_owned())]);
        let transport = Transport::Stdio { command: "x".to_owned(), args: vec!["of-args".to_owned()], env };
        StderrLog::new(&upstream(transport))
    }

    #[test]
    fn output_is_one_line_without_escapes_and_secrets() {
        let stderr_log = stderr_log("hush-hush");
        assert_eq!(stderr_log.for_operators(), None);
        stderr_log.keep(b"\x1b[31mError:\x1b[0m no\r\n\tkey \x1b]0;title\x07hush-");
        stderr_log.keep("hush\0 \u{202e}of-args caf\u{e9} \u{7}".as_bytes());
        assert_eq!(stderr_log.for_operators().as_deref(), Some("Error: no key [redacted] of-args caf\u{e9}"));
        assert_eq!(stderr_log.for_log().as_deref(), Some("Error: no key [redacted] [redacted] caf\u{e9}"));
    }

    #[test]
    fn kept_and_shown_output_is_bounded() {
        let kept = |bytes: usize| {
            let stderr_log = stderr_log("hush-hush");
            stderr_log.keep(format!("first\n{}", "x".repeat(bytes - 6)).as_bytes());
            stderr_log.for_operators().unwrap()
        };
        assert!(kept(KEPT_BYTES_MAX).starts_with("first x"));
        assert!(kept(KEPT_BYTES_MAX + 1).starts_with("xx"));
        assert_eq!(shorten(&"y".repeat(SHOWN_CHARS_MAX)), "y".repeat(SHOWN_CHARS_MAX));
        assert_eq!(shorten(&"y".repeat(SHOWN_CHARS_MAX + 1)).chars().count(), SHOWN_CHARS_MAX + 3);
    }

    #[test]
    fn truncated_secret_is_not_shown() {
        let stderr_log = stderr_log("hush-hush");
        stderr_log.keep(format!("hush-hush\n{}", "x".repeat(KEPT_BYTES_MAX - 5)).as_bytes());
        assert!(!stderr_log.for_operators().unwrap().contains("hush"));
    }
}
