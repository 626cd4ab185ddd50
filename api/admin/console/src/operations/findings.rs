//! What `only1mcp doctor` finds.

use maud::{Markup, html};
use only1mcp_client::doctor::{Findings, Verdict};
use only1mcp_design::{Card, Table, Tone, badge};

use crate::text::{capitalized, with_code};

/// The subjects that one row names.
const SUBJECTS_MAX: usize = 5;
const ROWS_MAX: usize = 50;

/// Returns nothing if all checks pass.
pub(super) fn card(found: &Findings) -> Markup {
    let all =
        found.in_order().flat_map(|(problem, findings)| findings.iter().map(move |one| (*problem, one)));
    let all: Vec<_> = all.collect();
    let mut table =
        Table::new("Findings").column("Severity").column("Affects").column("Finding").column("Runbook");
    for ((verdict, runbook), finding) in all.iter().take(ROWS_MAX) {
        let (named, more) =
            (finding.subjects.iter().take(SUBJECTS_MAX), finding.subjects.len().saturating_sub(SUBJECTS_MAX));
        table.push([
            match verdict {
                Verdict::Wrong => badge(Tone::Danger, "Problem"),
                Verdict::Soon => badge(Tone::Warning, "Warning"),
                Verdict::Unknown => badge(Tone::Neutral, "Not checked"),
            },
            html! { (named.map(String::as_str).collect::<Vec<_>>().join(", ")) @if more > 0 { " and " (more) " more" } },
            html! { strong { (title(runbook)) ". " } (sentence(&finding.detail)) span.subtext { (sentence(&finding.advice)) } },
            html! { code { (runbook) } },
        ]);
    }
    let note = match all.len() > ROWS_MAX {
        true => format!("The first {ROWS_MAX} of {} findings. only1mcp doctor lists all.", all.len()),
        false => "The same checks as only1mcp doctor. The manual has a runbook for each.".to_owned(),
    };
    html! { @if !all.is_empty() { (Card::new("Needs attention").note(&note).flush(table)) } }
}

/// Turns `NodeDown` into `Node down`.
fn title(runbook: &str) -> String {
    let spaced =
        runbook.chars().flat_map(|letter| letter.is_uppercase().then_some(' ').into_iter().chain([letter]));
    capitalized(spaced.collect::<String>().to_lowercase().trim_start())
}

/// Capitalizes a text unless it begins with an identifier, and shows what stands between backticks as code.
pub(super) fn sentence(text: &str) -> Markup {
    let is_word = text.split(' ').next().is_some_and(|word| !word.contains(['_', '/']));
    let text = if is_word { capitalized(text) } else { text.to_owned() };
    with_code(&crate::advice::plain(&text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_become_code_and_stay_text() {
        assert_eq!(sentence("run `ctl <b>` daily").into_string(), "Run <code>ctl &lt;b&gt;</code> daily");
        assert_eq!(sentence("max_users is at 90 %").into_string(), "max_users is at 90 %");
    }
}
