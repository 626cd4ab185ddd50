//! The findings that `doctor` prints for a running cluster, as text or as structured output.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Value, json};

use crate::output::printable;

/// Keeps the page short: lines of one problem, and names in one line. JSON has all.
const SHOWN_MAX: usize = 5;
const RUNBOOKS: &str = "deploy/manual/operations/runbooks.md";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Verdict {
    Wrong,
    /// About to be wrong, or will be with the next failure.
    Soon,
    /// Not examined.
    Unknown,
}

struct Finding {
    subjects: Vec<String>,
    detail: String,
    advice: String,
}

pub(super) struct Findings {
    heading: String,
    /// By the name of their runbook, the worst first.
    problems: BTreeMap<(Verdict, &'static str), Vec<Finding>>,
}

impl Findings {
    pub(super) fn new(heading: String) -> Self {
        Self { heading, problems: BTreeMap::new() }
    }

    pub(super) fn wrong(
        &mut self,
        problem: &'static str,
        subject: &str,
        detail: impl Into<String>,
        advice: &str,
    ) {
        self.put((Verdict::Wrong, problem), subject, detail.into(), advice);
    }

    pub(super) fn soon(
        &mut self,
        problem: &'static str,
        subject: &str,
        detail: impl Into<String>,
        advice: &str,
    ) {
        self.put((Verdict::Soon, problem), subject, detail.into(), advice);
    }

    /// The same finding about several subjects becomes one.
    pub(super) fn put(
        &mut self,
        problem: (Verdict, &'static str),
        subject: &str,
        detail: String,
        advice: &str,
    ) {
        let (all, subject) = (self.problems.entry(problem).or_default(), subject.to_owned());
        match all.iter_mut().find(|known| known.detail == detail && known.advice == advice) {
            Some(known) if known.subjects.contains(&subject) => {}
            Some(known) => known.subjects.push(subject),
            None => all.push(Finding { subjects: vec![subject], detail, advice: advice.to_owned() }),
        }
    }

    /// A lost quorum comes first: it causes much of the rest.
    fn in_order(&self) -> impl Iterator<Item = (&(Verdict, &'static str), &Vec<Finding>)> {
        let (first, rest): (Vec<_>, Vec<_>) =
            self.problems.iter().partition(|((_, problem), _)| *problem == "NoQuorum");
        first.into_iter().chain(rest)
    }

    fn count(&self, verdict: Verdict) -> usize {
        self.problems.iter().filter(|((own, _), _)| *own == verdict).map(|(_, all)| all.len()).sum()
    }

    pub(super) fn exit_code(&self) -> u8 {
        match (self.count(Verdict::Wrong), self.count(Verdict::Unknown)) {
            (0, 0) => 0,
            (0, _) => 2,
            _ => 1,
        }
    }

    pub(super) fn in_words(&self) -> String {
        let mut lines = vec![self.heading.clone()];
        let more = |count: usize| (count > SHOWN_MAX).then(|| format!("and {} more", count - SHOWN_MAX));
        for ((verdict, problem), all) in self.in_order() {
            let verdict = match verdict {
                Verdict::Wrong => "WRONG",
                Verdict::Soon => "soon",
                Verdict::Unknown => "unknown",
            };
            for Finding { subjects, detail, advice } in all.iter().take(SHOWN_MAX) {
                let named: Vec<_> =
                    subjects.iter().take(SHOWN_MAX).cloned().chain(more(subjects.len())).collect();
                lines.push(format!("{verdict:<8} {}: {detail} ({problem})", named.join(", ")));
                lines.push(format!("{:<8} -> {advice}", ""));
            }
            lines.extend(
                more(all.len()).map(|more| format!("{verdict:<8} {more}: see --output json ({problem})")),
            );
        }
        lines.push(match [Verdict::Wrong, Verdict::Soon, Verdict::Unknown].map(|verdict| self.count(verdict)) {
            [0, 0, 0] => "Nothing is wrong, or about to be.".to_owned(),
            [wrong, soon, unknown] => {
                format!("{wrong} wrong, {soon} about to be, {unknown} not examined. More under each name in {RUNBOOKS}")
            }
        });
        printable(&lines.join("\n"))
    }

    pub(super) fn as_json(&self) -> Value {
        let findings = self.in_order().flat_map(|((verdict, problem), all)| {
            all.iter().map(move |one| {
                json!({
                    "verdict": verdict, "problem": problem, "subjects": one.subjects, "detail": one.detail,
                    "advice": one.advice, "runbook": format!("{RUNBOOKS}#{}", problem.to_lowercase()),
                })
            })
        });
        json!({"summary": self.heading, "sound": self.exit_code() == 0, "findings": findings.collect::<Value>()})
    }
}
