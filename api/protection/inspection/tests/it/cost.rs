//! What compiling a rule is estimated to cost.

use only1mcp_domain::model::InspectionAction::Mask;
use only1mcp_domain::model::{CustomDetector, InspectionRule};
use only1mcp_inspection::compile_cost;

use crate::rules::rule;

const MAX: usize = 64 << 20;

fn detectors(count: usize, regex: &str, keywords: &[&str]) -> InspectionRule {
    let keywords = keywords.iter().map(ToString::to_string).collect();
    let one = CustomDetector { name: "own".into(), regex: regex.into(), keywords };
    InspectionRule { custom_detectors: vec![one; count], ..rule("r", Mask, &[]) }
}

#[test]
fn full_rules_of_usual_patterns_fit() {
    for usual in [
        rule("r", Mask, &[r"(?i)\b(drop|alter)\s+table\b"; 256]),
        detectors(256, r"(?i)acme[\w .-]{0,50}[=:]\s{0,5}(?<secret>[a-z0-9]{64})\b", &["acme", "token"]),
    ] {
        let cost = compile_cost(&usual, MAX).unwrap();
        assert_eq!([cost, cost - 1].map(|max| compile_cost(&usual, max)), [Some(cost), None]);
    }
}

#[test]
fn estimate_covers_what_the_compiler_counts() {
    for pattern in ["(?:abc){1000}", "[a-z]{0,1000}", ".{500}", r"\w{4}", "(?i)(k|s){200}", "(?:a?){900}"] {
        let cost = compile_cost(&rule("r", Mask, &[pattern]), MAX).unwrap();
        assert!(regex::RegexBuilder::new(pattern).size_limit(cost).build().is_ok(), "{pattern}: {cost}");
    }
}

#[test]
fn case_folding_counts_although_it_leaves_small_automata() {
    for class in [r"\p{Any}", r"\P{Any}", r"[\s\S]", r"[ -\x{10ffff}]", "[a[^b]]", "[a[:^word:]]", r"[\S&&a]"]
    {
        for (flags, fits) in [("s", true), ("i", false)] {
            for pattern in [format!("(?{flags}){class}"), format!("(?{flags}:{class}){{0}}")] {
                let cost = compile_cost(&rule("r", Mask, &[&pattern.repeat(64)]), MAX);
                assert_eq!(cost.is_some(), fits, "{pattern}");
            }
        }
    }
}

#[test]
fn detectors_and_keywords_count_together() {
    let long = "k".repeat(2_048);
    for (regex, keywords) in [(".{1500}", &[][..]), ("a", &[long.as_str()]), ("a", &["a"; 16])] {
        let fits = |count| compile_cost(&detectors(count, regex, keywords), MAX).is_some();
        assert_eq!([1, 256].map(fits), [true, false], "{regex} with {} keywords", keywords.len());
    }
}
