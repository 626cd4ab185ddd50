//! Random URIs, compared with what simple file servers would open for them.

use only1mcp_test_support::fuzz::fuzz;
use unicode_normalization::UnicodeNormalization as _;

use super::{ambiguity, normalize_uri};
use crate::limits;
use crate::model::Glob;

const STARTS: [&str; 6] = ["file:", "HTTPS://A.example.:443/", "http://[::1]/", "db://u@h:1/", "urn:", ""];
const PATHS: [&str; 6] =
    ["open/a.md", "open/b/c?d=e#f", "open/../Löhne/a", "Löhne/a", "Lo%CC%88hne%2Fa", "%256cÖHNE/a;b"];
const WORDS: &str =
    "/ / . .. ../ % %25 %2e %2F %5c %C3 %b6 %00 %20 \\ ? # ; : @ * __ \t \u{308} \u{ff0e} \u{ff0f} \u{fdfa}";

fn decoded(text: &str) -> String {
    let (mut rest, mut bytes) = (text.as_bytes(), Vec::new());
    while let Some((first, after)) = rest.split_first() {
        let digits = after.get(..2).filter(|two| *first == b'%' && two.iter().all(u8::is_ascii_hexdigit));
        bytes
            .push(digits.map_or(*first, |two| u8::from_str_radix(str::from_utf8(two).unwrap(), 16).unwrap()));
        rest = &after[digits.map_or(0, <[u8]>::len)..];
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Returns the path that a server opens. Each bit of `steps` selects one thing that it does first.
fn opened(path: &str, steps: usize) -> String {
    const STEPS: [fn(&str) -> String; 5] = [
        |path| path.split(['?', '#']).next().unwrap().to_owned(),
        decoded,
        decoded,
        |path| path.nfkc().collect(),
        |path| path.replace('\\', "/"),
    ];
    let selected = STEPS.iter().enumerate().filter(|(bit, _)| steps & (1 << bit) != 0);
    let path = selected.fold(path.to_owned(), |path, (_, step)| step(&path));
    let mut names = Vec::new();
    for name in path.split('/').filter(|name| !matches!(*name, "" | ".")) {
        if name == ".." {
            names.pop();
        } else {
            names.push(name);
        }
    }
    names.join("/").to_lowercase()
}

#[test]
fn fuzz_parser_uris_stay_inside_permissions_and_cannot_evade_denies() {
    let [permission, deny] = ["up__file:///open/*", "up__file:///Löhne/*"].map(|one| Glob::new(one).unwrap());
    let words: Vec<&str> = WORDS.split(' ').collect();
    let (mut allowed, mut denied) = (0, 0);
    fuzz(400, |rng| {
        let (start, path) = (rng.pick(&STARTS), rng.pick(&PATHS));
        let path = rng.varied(path, &words);
        let sent = normalize_uri(&format!("file:///{path}"));
        if sent.len() > limits::RESOURCE_URI_BYTES_MAX {
            return;
        }
        let other = format!("up__{}", normalize_uri(&rng.mutated(&format!("{start}{path}"), &words)));
        if let (None, Ok(pattern)) = (ambiguity(&other), Glob::new(rng.mutated(&other, &["*"]))) {
            assert!(pattern.restricts(&other) || !pattern.allows(&other), "{pattern} on {other}");
        }
        let item = format!("up__{sent}");
        if ambiguity(&item).is_some() {
            return;
        }
        let (is_allowed, is_denied) = (permission.allows(&item), deny.restricts(&item));
        for steps in [0, 31, rng.below(32), rng.below(32)] {
            let file = opened(sent.strip_prefix("file://").unwrap(), steps);
            // A name that is still encoded is not that of another directory.
            let top = decoded(file.split('/').next().unwrap());
            assert!(!is_allowed || top == "open", "{sent} opens {file}");
            assert!(is_denied || !file.starts_with("löhne/"), "{sent} opens {file}");
        }
        allowed += usize::from(is_allowed);
        denied += usize::from(is_denied);
    });
    assert!(allowed >= 20 && denied >= 20, "{allowed} allowed, {denied} denied");
}
