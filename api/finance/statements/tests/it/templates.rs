//! Templates that a tenant writes.

use only1mcp_statements::StatementFormat::Html;
use only1mcp_statements::Template;

use crate::samples::{crowded, text, typical};

fn refusal(template: &str) -> String {
    Template::parse(template).unwrap_err().to_string()
}

#[test]
fn values_sections_and_lists_are_filled_in() {
    let template = "<p title='a > b'>1 < 2 {{ cost_center }}|{{issuer}}|{{^draft}}final{{/draft}}{{#draft}}draft{{/draft}}|\
                    {{?corrections}}once{{/corrections}}|{{#corrections}}{{corrected_month}} {{amount}} {{currency}}{{/corrections}}";
    let page = text(&typical(), template, Html);
    let expected = "1 < 2 4711 Forschung &amp; Entwicklung|Sample Company<br>IT Services|final|once|October 2026 -100.00 EUR";
    assert!(page.ends_with(expected), "{page}");
    assert!(page.split_once("<p title").unwrap().0.contains("default-src 'none'"));
}

#[test]
fn mistakes_are_named_with_their_line() {
    for (template, expected) in [
        ("a\n\n{{totl}}", "line 3: \"totl\" is not known here; use one of title,"),
        ("{{amount}}", "line 1: \"amount\" is not known here"),
        ("{{total", "line 1: `{{` is not closed"),
        ("{{}}", "line 1: \"\" is not known"),
        ("{{lines}}", "line 1: lines is a list"),
        ("{{#lines}}\n", "line 2: the section lines is not closed"),
        ("{{#lines}}{{/note}}", "line 1: the section \"note\" is not the one"),
        ("{{#lines}}{{#note}}{{#remarks}}", "line 1: lists cannot be nested"),
        ("{{> other.html}}", "line 1: \"> other.html\" is not known"),
        ("{{{total}}}", "line 1: \"{total\" is not known"),
    ] {
        assert!(refusal(template).starts_with(expected), "{template}: {}", refusal(template));
    }
}

#[test]
fn values_stand_only_in_text() {
    for before in [
        "<",
        "<a href=",
        "<a href='>",
        "<a b = \">",
        "<STYLE>p>a{",
        "<script>",
        "<!-- >",
        "</p",
        "<style></style",
    ] {
        assert!(refusal(&format!("{before}{{{{note}}}}")).contains("only in text"), "{before}");
    }
}

#[test]
fn nesting_is_bounded() {
    let nested = |depth| "{{#note}}".repeat(depth) + &"{{/note}}".repeat(depth);
    assert!(Template::parse(&nested(8)).is_ok());
    assert!(refusal(&nested(9)).contains("more than 8 deep"));
}

#[test]
fn page_that_grows_too_large_uses_the_built_in_template() {
    let mut statement = crowded();
    statement.terms.note = "n".repeat(1_000);
    let page =
        |notes| text(&statement, &format!("{{{{#lines}}}}{}{{{{/lines}}}}", "{{note}}".repeat(notes)), Html);
    assert!(page(113).len() > 4_000_000);
    assert_eq!(page(114), text(&statement, "", Html));
}
