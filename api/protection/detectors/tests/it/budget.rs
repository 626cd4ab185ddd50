//! The work budget of a tenant's patterns.

use std::ops::Range;

use only1mcp_detectors::{BudgetedRegex, Match, NOT_CHECKED};
use proptest::prelude::*;

fn find(pattern: &str, text: &str) -> Vec<Match<'static>> {
    let mut found = Vec::new();
    BudgetedRegex::new(pattern, 1 << 20).unwrap().find("own", text, &mut found);
    found
}

#[test]
fn patterns_that_read_past_their_matches_finish_within_the_budget() {
    let text = "1 ü ".repeat(5_000);
    for pattern in [r"\d.*EUR|\d", r"\b\d(?:.*\bEUR)?", r"\d.*?ü", r"(?s).*EUR|\d|"] {
        let found = find(pattern, &text);
        assert!(found.len() == 5_000 && found.iter().all(|one| one.kind == "own"), "{pattern}");
    }
}

#[test]
fn text_beyond_the_budget_is_not_checked() {
    let text = "1".repeat(4_000);
    assert_eq!(find(r"\d(?:.{5})*EUR|\d", &text).len(), 4_000);
    let found = find(r"\d(?:.{50})*EUR|\d", &text);
    assert_eq!(found.last(), Some(&Match { kind: NOT_CHECKED, range: found.len() - 1..4_000 }));
}

fn patterns() -> impl Strategy<Value = String> {
    let atom = prop::sample::select(vec!["a", "b", "ü", ".", "[ab]", r"\b", "$", "(?m:^)", ""])
        .prop_map(String::from);
    atom.prop_recursive(3, 8, 2, |part| {
        let operator = prop::sample::select(vec!["", "|", "*", "*?", "+", "?"]);
        (part.clone(), operator, part)
            .prop_map(|(left, operator, right)| format!("(?:{left}){operator}(?:{right})"))
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// The digits spend the budget of the fast engine.
    #[test]
    fn matches_equal_those_of_an_unbounded_search(pattern in patterns(), end in "[abü \n]{0,40}") {
        let (pattern, text) = (format!("1.*EUR|1|{pattern}"), "1".repeat(200) + &end);
        let reference = regex::Regex::new(&pattern).unwrap();
        let expected: Vec<Range<usize>> = reference.find_iter(&text).filter(|one| !one.is_empty()).map(|one| one.range()).collect();
        prop_assert_eq!(find(&pattern, &text).into_iter().map(|one| one.range).collect::<Vec<_>>(), expected);
    }
}
