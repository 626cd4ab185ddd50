//! A check as data. Its verdict, its section in the manual and the list of its tests all follow from this.

use std::fmt::Display;

use only1mcp_domain::limits::DESCRIPTION_BYTES_MAX;
use only1mcp_domain::model::CheckStatus::{self, Met, NotMet, Outside, Unknown};

use super::Subject;

/// The names in one finding.
const NAMES_MAX: usize = 5;

#[derive(Debug)]
pub struct Definition {
    /// The id in results and events. It is persisted.
    pub name: &'static str,
    pub title: &'static str,
    /// The finding if no exception applies.
    pub claim: &'static str,
    /// What a reader may expect of the check, and it does not examine.
    pub not_covered: &'static str,
    pub exceptions: &'static [Exception],
}

/// A way in which a claim is false or unproven.
#[derive(Debug)]
pub struct Exception {
    pub id: &'static str,
    /// Never `Met`.
    pub status: CheckStatus,
    /// Here and in the remedy, `{}` stands for what was found.
    pub finding: &'static str,
    /// Commands are between backticks.
    pub remedy: &'static str,
    /// Returns `None` if the exception does not apply.
    pub(crate) find: fn(&Subject<'_>) -> Option<String>,
}

pub(crate) const SILENT_NODE: Exception = Exception {
    id: "silent_node",
    status: Unknown,
    finding: "Not every node has reported.",
    remedy: "An operator must start or remove the nodes that `only1mcp doctor` cannot reach.",
    find: |subject| when(!subject.nodes.is_complete || subject.nodes.answered.is_empty()),
};

pub(crate) const ASK_OPERATOR: &str =
    "An operator must follow the remedy of this check in `ctl compliance status --tenant system`.";

pub(crate) struct Verdict {
    pub(crate) status: CheckStatus,
    pub(crate) finding: String,
    pub(crate) remedy: String,
}

impl Definition {
    /// Reports all exceptions of the worst status that applies.
    pub(crate) fn judge(&self, subject: &Subject<'_>) -> Verdict {
        for status in [NotMet, Unknown, Outside] {
            let (mut findings, mut remedies) = (Vec::new(), Vec::new());
            for exception in self.exceptions.iter().filter(|exception| exception.status == status) {
                if let Some(found) = (exception.find)(subject) {
                    findings.push(exception.finding.replace("{}", &found));
                    remedies.push(exception.remedy.replace("{}", &found));
                }
            }
            if !findings.is_empty() {
                remedies.dedup();
                return Verdict { status, finding: bounded(&findings), remedy: bounded(&remedies) };
            }
        }
        Verdict { status: Met, finding: self.claim.to_owned(), remedy: String::new() }
    }
}

/// Joins sentences into a text that a result can hold.
fn bounded(sentences: &[String]) -> String {
    let mut text = sentences.join(" ");
    if text.len() > DESCRIPTION_BYTES_MAX {
        while text.len() + '…'.len_utf8() > DESCRIPTION_BYTES_MAX {
            text.pop();
        }
        text.push('…');
    }
    text
}

/// Returns the result of an exception that names nothing.
pub(crate) fn when(applies: bool) -> Option<String> {
    applies.then(String::new)
}

/// Lists the first names and counts the others; `None` if there are none.
pub(crate) fn names(all: impl IntoIterator<Item = impl Display>) -> Option<String> {
    let mut all = all.into_iter();
    let first: Vec<String> = all.by_ref().take(NAMES_MAX).map(|name| name.to_string()).collect();
    match (first.is_empty(), all.count()) {
        (true, _) => None,
        (false, 0) => Some(first.join(", ")),
        (false, more) => Some(format!("{} and {more} more", first.join(", "))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lists_of_names_are_counted() {
        assert_eq!(names(Vec::<usize>::new()), None);
        assert_eq!(names(0..NAMES_MAX).unwrap(), "0, 1, 2, 3, 4");
        assert_eq!(names(0..=NAMES_MAX).unwrap(), "0, 1, 2, 3, 4 and 1 more");
    }

    #[test]
    fn findings_fit_into_a_result() {
        let full = "é".repeat(DESCRIPTION_BYTES_MAX / 2);
        assert_eq!(bounded(std::slice::from_ref(&full)), full);
        let cut = bounded(&[full, "More.".to_owned()]);
        assert!(cut.len() <= DESCRIPTION_BYTES_MAX && cut.ends_with("é…"));
    }
}
