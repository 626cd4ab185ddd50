//! Files of records, changed at random: each is read or refused with places, and what was read can be written and read
//! again.

use only1mcp_files::{SecretPlaceholder, read, to_yaml};
use only1mcp_proto::admin::Record;
use only1mcp_test_support::fuzz;

use crate::world::{Known, faults, records};

const SAMPLES: [&str; 8] = [
    include_str!("files/conditions.yaml"),
    include_str!("files/every-kind.yaml"),
    include_str!("files/rbac-config.yaml"),
    include_str!("files/oauth-providers.yaml"),
    include_str!("files/enterprise-integrations.yaml"),
    include_str!("files/cost-reporting.yaml"),
    include_str!("../../../../deploy/manual/compliance/compliance-reports.yaml"),
    include_str!("../../../../deploy/manual/compliance/soc2-controls.yaml"),
];

const WORDS: [&str; 44] = [
    ":",
    ": ",
    "- ",
    ", ",
    "[",
    "]",
    "{",
    "}",
    "\n",
    "\n  ",
    "\r\n",
    "\t",
    "'",
    "\"",
    "\\",
    "#",
    "&a ",
    "*a",
    "<<: ",
    "!!binary ",
    "|\n",
    "---\n",
    "~",
    "null",
    "true",
    "no",
    "-1",
    "0",
    "1e400",
    "0x10",
    ".nan",
    "0.0000000000001",
    "99999999999999999999999",
    "9999-99-99",
    "999999999999d",
    "${",
    "${NAME}",
    "$${NAME}",
    "${X:-",
    "file:",
    "é",
    "\u{feff}",
    "\u{1F600}",
    "\0",
];

/// Each group of the samples by itself, as YAML and as JSON. In a small text a change meets more.
fn corpus() -> Vec<String> {
    let mut groups: Vec<String> = Vec::new();
    for line in SAMPLES.iter().flat_map(|sample| sample.lines()) {
        match groups.last_mut() {
            _ if line.starts_with(|c: char| c.is_ascii_lowercase()) => groups.push(format!("{line}\n")),
            Some(group) => *group += &format!("{line}\n"),
            None => {}
        }
    }
    let as_json = |group: &String| serde_norway::from_str::<serde_json::Value>(group).ok();
    let json: Vec<String> = groups.iter().filter_map(as_json).map(|value| value.to_string()).collect();
    [groups, json].concat()
}

fn in_any_order(records: &[Record]) -> Vec<String> {
    let mut all: Vec<String> = records
        .iter()
        .map(|record| to_yaml(std::slice::from_ref(record), SecretPlaceholder::Nothing).unwrap())
        .collect();
    all.sort();
    all
}

#[test]
fn fuzz_files_are_read_or_refused_with_places() {
    assert_eq!(records(SAMPLES[0]).len(), 3);
    let corpus = corpus();
    let (mut taken, mut refused) = (0, 0);
    fuzz::fuzz(1_500, |rng| {
        let sample = rng.pick(&corpus);
        let text = rng.mutated(&sample, &WORDS);
        match read("f.yaml", &text, "acme", &Known) {
            Ok(document) => {
                let all: Vec<Record> = document.records.into_iter().map(|wanted| wanted.record).collect();
                let written = to_yaml(&all, SecretPlaceholder::Nothing).unwrap();
                let again = read("f.yaml", &written, "acme", &Known);
                let again =
                    again.unwrap_or_else(|faults| panic!("{text}\nwritten as\n{written}\n{faults:?}"));
                let again: Vec<Record> = again.records.into_iter().map(|wanted| wanted.record).collect();
                assert_eq!(in_any_order(&again), in_any_order(&all), "{text}");
                taken += 1;
            }
            Err(faults) => {
                assert!((1..=20).contains(&faults.len()), "{text}");
                let lines = text.split(['\n', '\r']).count();
                for fault in faults {
                    assert!(fault.at.line <= lines + 1 && !fault.problem.is_empty(), "{text}\n{fault}");
                }
                refused += 1;
            }
        }
    });
    assert!(taken >= 100 && refused >= 100, "{taken} were read, {refused} refused");
}

#[test]
fn stored_text_that_looks_like_a_variable_stays_text() {
    let stored = records("roles: [{id: r, description: 'costs $${NAME} or $$${NAME}'}]");
    assert!(format!("{stored:?}").contains("costs ${NAME} or $${NAME}"));
    assert_eq!(records(&to_yaml(&stored, SecretPlaceholder::Variables).unwrap()), stored);
}

#[test]
fn text_with_unicode_line_separators_is_read_as_it_was_written() {
    for text in [r"\La\nb\n", r"a\Pb", r"a\Lé", r"a\Nb\n"] {
        let stored = records(&format!("roles: [{{id: r, description: \"{text}\"}}]"));
        assert_eq!(records(&to_yaml(&stored, SecretPlaceholder::Nothing).unwrap()), stored, "{text}");
    }
}

#[test]
fn very_large_amount_is_read_as_it_was_written() {
    let role = |amount: &str| format!("roles: [{{id: r, constraints: {{cost_limit_daily: '{amount}'}}}}]");
    let stored = records(&role("999999999999999999999992.50"));
    assert_eq!(records(&to_yaml(&stored, SecretPlaceholder::Nothing).unwrap()), stored);
    assert!(faults(&role("-1e-12")).contains("negative"));
}

/// A reader that keeps the last of two equal keys drops a deny without a word: opena2a-org/secretless-ai#140.
#[test]
fn key_that_is_there_twice_is_refused() {
    let deny = "denies: [{id: d, tools: '*', subject: everyone}]\n";
    assert_eq!(records(deny).len(), 1);
    for text in [&format!("{deny}denies: []\n"), r#"{"denies": [{"id": "d", "tools": "*", "tools": "x"}]}"#] {
        assert!(faults(text).contains("twice"), "{}", faults(text));
    }
}
