//! The report of an examination, as text and as JSON.

use serde::Serialize;

/// A part of a data directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    /// The directory itself, and the version of its format.
    Directory,
    /// The keys that encrypt the directory.
    Keys,
    /// The node's id, and what it remembers of its cluster.
    Identity,
    /// The signing key, and the record of what was signed.
    Proofs,
    /// Raft's log and vote.
    Log,
    /// The node's activity that was not applied yet.
    Journal,
    /// The replicated state.
    Rows,
    /// The closed segments of the audit trail.
    Segments,
    /// The audit chain, recomputed to its head.
    Chain,
}

impl Part {
    fn name(self) -> &'static str {
        match self {
            Self::Directory => "folder",
            Self::Keys => "keys",
            Self::Identity => "identity",
            Self::Proofs => "proofs",
            Self::Log => "log",
            Self::Journal => "journal",
            Self::Rows => "rows",
            Self::Segments => "segments",
            Self::Chain => "chain",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Sound,
    /// Harmless: the node handles it at its next start.
    Note,
    Damaged,
}

impl Verdict {
    fn name(self) -> &'static str {
        match self {
            Self::Sound => "sound",
            Self::Note => "note",
            Self::Damaged => "DAMAGED",
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Finding {
    pub part: Part,
    pub verdict: Verdict,
    pub detail: String,
    /// The remedy; empty if no action is needed.
    pub advice: &'static str,
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Report {
    pub findings: Vec<Finding>,
}

impl Report {
    pub fn sound(&mut self, part: Part, detail: impl Into<String>) {
        self.put(part, Verdict::Sound, detail, "");
    }

    pub fn note(&mut self, part: Part, detail: impl Into<String>, advice: &'static str) {
        self.put(part, Verdict::Note, detail, advice);
    }

    pub fn damaged(&mut self, part: Part, detail: impl Into<String>, advice: &'static str) {
        self.put(part, Verdict::Damaged, detail, advice);
    }

    fn put(&mut self, part: Part, verdict: Verdict, detail: impl Into<String>, advice: &'static str) {
        self.findings.push(Finding { part, verdict, detail: detail.into(), advice });
    }

    pub fn is_sound(&self) -> bool {
        self.findings.iter().all(|finding| finding.verdict != Verdict::Damaged)
    }

    /// Returns the report as text: a line for each finding, with its advice below.
    pub fn in_words(&self) -> String {
        let mut text = String::new();
        for finding in &self.findings {
            let (part, verdict) = (finding.part.name(), finding.verdict.name());
            text.push_str(&format!("{part:<9} {verdict:<8} {}\n", finding.detail));
            if !finding.advice.is_empty() {
                text.push_str(&format!("{:<18} -> {}\n", "", finding.advice));
            }
        }
        let end = if self.is_sound() { "The directory is sound." } else { "The directory is damaged." };
        text.push_str(end);
        text
    }

    pub fn as_json(&self) -> serde_json::Value {
        serde_json::json!({ "sound": self.is_sound(), "findings": self.findings })
    }
}
