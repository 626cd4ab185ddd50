//! Random templates: each is filled in or refused with its line, and no value becomes markup.

use only1mcp_statements::StatementFormat::Html;
use only1mcp_statements::Template;
use only1mcp_test_support::fuzz::{Rng, fuzz};

use crate::samples::{text, typical};

const VALUE: &str = "<X'\">{{total}}";
const PIECES: [(&str, &str); 5] = [
    ("{{ cost_center }}", "&lt;X&#39;&quot;&gt;{{total}}"),
    ("{{currency}}", "EUR"),
    ("<p title='a > b'>", "<p title='a > b'>"),
    ("<style>p{}</style><!-- é -->", "<style>p{}</style><!-- é -->"),
    ("1 < 2\n", "1 < 2\n"),
];
const SECTIONS: [(&str, bool); 4] =
    [("#draft", false), ("^draft", true), ("?corrections", true), ("^issuer", false)];
const WORDS: &[&str] = &[
    "{{",
    "}}",
    "#",
    "/",
    "<",
    ">",
    "=",
    "'",
    "\"",
    "<!--",
    "<script>",
    "\n",
    "İ",
    "{{^draft}}",
    "{{#corrections}}{{amount}}{{/corrections}}",
];

/// Returns a template, and the HTML that it gives.
fn template(rng: &mut Rng, depth_max: usize) -> (String, String) {
    let parts = (0..=rng.below(3)).map(|_| {
        if depth_max == 0 || rng.percent(60) {
            let (source, html) = rng.pick(&PIECES);
            return (source.to_owned(), html.to_owned());
        }
        let ((tag, is_shown), (source, html)) = (rng.pick(&SECTIONS), template(rng, depth_max - 1));
        (
            ["{{", tag, "}}", &source, "{{/", &tag[1..], "}}"].concat(),
            if is_shown { html } else { String::new() },
        )
    });
    parts.unzip()
}

#[test]
fn fuzz_parser_templates_are_filled_in_or_refused_with_their_line() {
    let mut statement = typical();
    statement.cost_center = VALUE.to_owned();
    let preamble = text(&statement, "{{#draft}}{{/draft}}", Html);
    fuzz(200, |rng| {
        let (intact, html) = template(rng, 4);
        let source = rng.varied(&intact, WORDS);
        if let Err(error) = Template::parse(&source) {
            let lines = 1..=source.split('\n').count();
            return assert!(source != intact && lines.contains(&error.line), "{source}\n{error}");
        }
        let page = text(&statement, &source, Html);
        let body = page.strip_prefix(&preamble).unwrap();
        assert!(source != intact || body == html, "{source}\n{body}");
        assert!(!body.contains("<X") && page.len() <= 4 << 20, "{source}");
    });
}
