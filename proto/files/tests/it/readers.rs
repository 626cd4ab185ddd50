//! JSON is read, YAML aliases are bounded, and an empty file prunes nothing.

use only1mcp_files::{Document, read};

use crate::world::{Known, document, faults, records};

#[test]
fn json_is_read_in_all_its_spellings() {
    let expected = records("notes: [{id: a, title: 😀/}]");
    let long_key = format!(r#"{{"x-{}": 1, "notes": [{{"id": "a", "title": "😀/"}}]}}"#, "k".repeat(1_100));
    for text in [
        r#"{"notes": [{"id": "a", "title": "\ud83d\ude00\/"}]}"#,
        &long_key,
        "{\"notes\"\n:[{\"id\"\r\n  : \"a\", \"title\": \"😀/\", \"link\": null}]}",
        "\t{\n\t\"notes\":\t[{\"id\":\t\"a\",\"title\":\"😀/\"}]\n}\t\n",
        // Not JSON, but YAML.
        "{\"notes\": [{\"id\": \"a\", \"title\": \"😀/\"},]} # comment",
    ] {
        assert_eq!(records(text), expected, "{text}");
    }
    let note = |title: &str| records(&format!(r#"{{"notes": [{{"id": "a", "title": "{title}"}}]}}"#));
    assert_eq!(note("\u{7f}\u{80}\u{85}"), note(r"\u007f\u0080\u0085"));
}

#[test]
fn json_errors_have_a_position() {
    for (text, expected) in [
        ("{\n \"notes\": []\n \"roles\": []\n}", "f.yaml:3:2: is not valid YAML or JSON: "),
        ("{\"notes\": [", "f.yaml:1:11: is not valid YAML or JSON: unclosed bracket"),
        (r#"{"notes": [{"id": "\ud83d"}]}"#, "f.yaml:1:19: is not valid YAML or JSON: "),
        ("{\"notes\": [],\n \"notes\": []}", "f.yaml:2:2: \"notes\" appears twice, first at 1:2"),
        ("{\"notes\": [\n  {\"id\": \"a\", \"titel\": \"b\"}]}", "f.yaml:2:15: "),
    ] {
        let found = faults(text);
        assert!(found.starts_with(expected), "{found}");
    }
    let nested = |depth| faults(&format!("{{\"x-a\": {}{}}}", "[".repeat(depth), "]".repeat(depth)));
    assert!(nested(100).contains("nested more than 32 deep"));
    assert!(nested(10_000).contains("recursion limit"));
}

#[test]
fn numbers_are_read_by_value() {
    let upstream = |count: &str| format!(r#"{{"upstreams": [{{"id": "u", "concurrency_max": {count}}}]}}"#);
    let budget = |measure: &str, amount: &str| {
        format!(
            r#"{{"budgets": [{{"id": "b", "measure": "{measure}", "period": "day", "amount": {amount}}}]}}"#
        )
    };
    for spelled in ["5000.0", "5e3", "5.0E+3"] {
        assert_eq!(records(&upstream(spelled)), records(&upstream("5000")));
        assert_eq!(records(&budget("calls", spelled)), records(&budget("calls", "5000")));
    }
    assert!(faults(&upstream("5000.5")).contains("not a whole number"));
    let role =
        |usd: &str| format!(r#"{{"roles": [{{"id": "r", "constraints": {{"cost_limit_daily": {usd}}}}}]}}"#);
    assert_eq!(records(&role("3e-06")), records(&role("0.000003")));
    assert_eq!(records(&budget("cost", "3e-06")), records(&budget("cost", "0.000003")));
    let price = |usd: &str| format!(r#"{{"prices": [{{"id": "p", "lines": [{{"price": {usd}}}]}}]}}"#);
    assert_eq!(records(&price("3e-06")), records(&price("0.000003")));
    for invalid in ["3e-13", "-3e-06", "1e400"] {
        assert!(faults(&role(invalid)).contains(invalid));
    }
}

#[test]
fn alias_expansion_is_bounded_on_both_sides() {
    let long = "z".repeat(1 << 16);
    for anchored in [long.clone(), format!("{{? {long} : 1}}")] {
        let text = |times: usize| {
            format!("x-a: &a {anchored}\nx-b: [{}]\nnotes: [{{id: a}}]", vec!["*a"; times].join(", "))
        };
        assert_eq!(records(&text(1_020)).len(), 1);
        let found = faults(&text(1_024));
        assert!(found.starts_with("f.yaml:2:") && found.contains("YAML_TOO_LARGE"), "{found}");
    }
}

#[test]
fn empty_files_cannot_be_pruned_by() {
    for text in ["", " \n", "# nothing\n", "---\n", "null"] {
        let fault = document(text).check_for_prune().unwrap_err().to_string();
        assert!(fault.starts_with("f.yaml: is empty") && fault.contains("PRUNE_EMPTY"), "{text:?}: {fault}");
    }
    for text in ["{}", "notes: []", "---\n---\nnotes: [{id: a}]"] {
        assert_eq!(read("f.yaml", text, "acme", &Known).unwrap().check_for_prune(), Ok(()), "{text:?}");
    }
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("a.yaml"), "notes: [{id: a}]").unwrap();
    std::fs::write(directory.path().join("b.json"), "").unwrap();
    let fault = Document::load(directory.path(), "acme", &Known).unwrap().check_for_prune().unwrap_err();
    assert!(fault.file.ends_with("b.json"), "{fault}");
}
