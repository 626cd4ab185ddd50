//! Reduces a node's log to what a support bundle may hold. Messages and fields can quote users, so they are dropped.

use std::collections::VecDeque;
use std::io::{self, BufRead as _, BufReader, Read};

use serde_json::Value;

const LINES_MAX: usize = 10_000;
const LEVELS: [&str; 5] = ["ERROR", "WARN", "INFO", "DEBUG", "TRACE"];

/// Returns `TIME LEVEL MODULE [CODE]` for the last lines of a log in either format.
pub fn read(log: impl Read) -> io::Result<VecDeque<String>> {
    let mut lines = VecDeque::new();
    for line in BufReader::new(log).split(b'\n') {
        lines.extend(reduce(&String::from_utf8_lossy(&line?)));
        if lines.len() > LINES_MAX {
            lines.pop_front();
        }
    }
    Ok(lines)
}

fn is_time(word: &str) -> bool {
    word.bytes()
        .map(|byte| if byte.is_ascii_digit() { b'0' } else { byte })
        .eq(*b"0000-00-00T00:00:00.000000Z")
}

fn is_module(word: &str) -> bool {
    (word.starts_with("only1mcp_") || word.starts_with("openraft"))
        && word
            .bytes()
            .all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"_:".contains(&byte))
}

fn reduce(line: &str) -> Option<String> {
    let json = serde_json::from_str::<Value>(line).ok();
    let [time, level, module, code] = if let Some(json) = &json {
        ["/timestamp", "/level", "/target", "/fields/code"].map(|field| json.pointer(field)?.as_str())
    } else {
        // A log collector may have added a prefix.
        let mut words = line.split_whitespace().skip_while(|word| !is_time(word));
        [
            words.next(),
            words.next(),
            words.next(),
            words.find_map(|word| word.strip_prefix("code=\"")?.strip_suffix('"')),
        ]
    };
    let (time, level) = (time.filter(|time| is_time(time))?, level.filter(|level| LEVELS.contains(level))?);
    let module = module.filter(|module| is_module(module)).unwrap_or("other").trim_end_matches(':');
    let code = code.filter(|code| {
        module != "other" && code.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'_')
    });
    Some(Vec::from_iter([time, level, module].into_iter().chain(code)).join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIME: &str = "2027-01-01T08:00:00.123456Z";

    #[test]
    fn only_time_level_module_and_code_are_kept() {
        let json = serde_json::json!({
            "timestamp": TIME, "level": "WARN", "target": "only1mcp_node::serve",
            "fields": { "message": "ann", "code": "KEY_MISSING" },
        });
        let text = format!("host: {TIME}  WARN only1mcp_node::serve: ann code=\"KEY_MISSING\" ip=192.0.2.1");
        let log = format!("{json}\n{text}\nann\n{TIME} INFO ann: code=\"ANN_SECRET\"\n{TIME} ann");
        let kept = format!("{TIME} WARN only1mcp_node::serve KEY_MISSING");
        assert_eq!(read(log.as_bytes()).unwrap(), [kept.clone(), kept, format!("{TIME} INFO other")]);
    }

    #[test]
    fn only_the_last_lines_are_kept() {
        for (later, has_first) in [(LINES_MAX - 1, true), (LINES_MAX, false)] {
            let log = format!("{TIME} WARN x\n") + &format!("{TIME} INFO x\n").repeat(later);
            assert_eq!(read(log.as_bytes()).unwrap()[0].contains("WARN"), has_first);
        }
    }
}
