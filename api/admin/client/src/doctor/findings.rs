//! The findings about a running cluster.

use std::collections::BTreeMap;

use serde::Serialize;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Wrong,
    /// About to be wrong, or will be with the next failure.
    Soon,
    /// Not examined.
    Unknown,
}

/// A problem of some nodes, tenants or other subjects. `advice` has commands between backticks.
pub struct Finding {
    pub subjects: Vec<String>,
    pub detail: String,
    pub advice: String,
}

/// A fact about some subjects that is no problem, and does not change the exit code.
#[derive(Serialize)]
pub struct Note {
    pub subjects: Vec<String>,
    pub detail: String,
}

pub struct Findings {
    pub heading: String,
    /// By the name of their runbook, the worst first.
    problems: BTreeMap<(Verdict, &'static str), Vec<Finding>>,
    notes: Vec<Note>,
}

impl Findings {
    pub fn new(heading: String) -> Self {
        Self { heading, problems: BTreeMap::new(), notes: Vec::new() }
    }

    pub fn wrong(&mut self, problem: &'static str, subject: &str, detail: impl Into<String>, advice: &str) {
        self.put((Verdict::Wrong, problem), subject, detail.into(), advice);
    }

    pub fn soon(&mut self, problem: &'static str, subject: &str, detail: impl Into<String>, advice: &str) {
        self.put((Verdict::Soon, problem), subject, detail.into(), advice);
    }

    /// The same finding about several subjects becomes one.
    pub fn put(&mut self, problem: (Verdict, &'static str), subject: &str, detail: String, advice: &str) {
        let (all, subject) = (self.problems.entry(problem).or_default(), subject.to_owned());
        match all.iter_mut().find(|known| known.detail == detail && known.advice == advice) {
            Some(known) if known.subjects.contains(&subject) => {}
            Some(known) => known.subjects.push(subject),
            None => all.push(Finding { subjects: vec![subject], detail, advice: advice.to_owned() }),
        }
    }

    /// The same note about several subjects becomes one.
    pub fn note(&mut self, subject: &str, detail: String) {
        let subject = subject.to_owned();
        match self.notes.iter_mut().find(|known| known.detail == detail) {
            Some(known) if known.subjects.contains(&subject) => {}
            Some(known) => known.subjects.push(subject),
            None => self.notes.push(Note { subjects: vec![subject], detail }),
        }
    }

    pub fn notes(&self) -> &[Note] {
        &self.notes
    }

    /// A lost quorum comes first: it causes much of the rest.
    pub fn in_order(&self) -> impl Iterator<Item = (&(Verdict, &'static str), &Vec<Finding>)> {
        let (first, rest): (Vec<_>, Vec<_>) =
            self.problems.iter().partition(|((_, problem), _)| *problem == "NoQuorum");
        first.into_iter().chain(rest)
    }

    pub fn count(&self, verdict: Verdict) -> usize {
        self.problems.iter().filter(|((own, _), _)| *own == verdict).map(|(_, all)| all.len()).sum()
    }
}
