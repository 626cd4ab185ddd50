//! Finds patterns that match harmless text, so that administrators are warned before a rule refuses ordinary calls.

use only1mcp_domain::model::InspectionRule;

use crate::scanner::Scanner;

const EXAMPLES_MAX: usize = 3;

/// Words and phrases that occur in everyday arguments. Many contain a keyword of SQL, a shell or HTML.
const ORDINARY: [&str; 40] = [
    "description",
    "subscription",
    "transcript",
    "executive summary",
    "execution time",
    "Select a flight from Paris",
    "an update from the team",
    "Delete the draft from my inbox",
    "Drop the parcel where it is dry",
    "news from the European Union, and where to read more",
    "Insert a chart from last month",
    "a tutorial on JavaScript: the basics",
    "location = \"Berlin\"",
    "content=\"text/html\"",
    "evaluation",
    "system requirements",
    "category",
    "catalog",
    "information",
    "format",
    "password policy",
    "administrator",
    "table of contents",
    "order by Friday",
    "tea or coffee",
    "salt and pepper",
    "alert me tomorrow",
    "What's new?",
    "wait -- one more thing",
    "first; then second",
    "R&D (draft)",
    "a < b and c > d",
    "costs $5, or 10% less",
    "https://example.com/docs?page=2&lang=en",
    "someone@example.com",
    "/home/user/notes.txt",
    "../README.md",
    "C:\\Users\\Public\\report.docx",
    "2024-05-17T09:30:00Z",
    "# Title\n\n- `one`\n- **two** | three",
];

/// A pattern with harmless texts that it matches.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OrdinaryMatch {
    pub pattern: String,
    pub examples: Vec<&'static str>,
}

/// Returns those of the rule's patterns that match ordinary text.
pub fn ordinary_matches(rule: &InspectionRule) -> Vec<OrdinaryMatch> {
    // One at a time, so that memory does not grow with the rule.
    let of_pattern = |pattern: &String| {
        let plain = InspectionRule::new(rule.tenant.clone(), rule.id.clone(), rule.tools.clone());
        let scanner = Scanner::new(&InspectionRule { patterns: vec![pattern.clone()], ..plain }, &[]);
        let matches = |text: &&str| scanner.patterns().any(|regex| regex.is_match(text));
        let examples = ORDINARY.into_iter().filter(matches).take(EXAMPLES_MAX).collect();
        OrdinaryMatch { pattern: pattern.clone(), examples }
    };
    rule.patterns.iter().map(of_pattern).filter(|one| !one.examples.is_empty()).collect()
}
