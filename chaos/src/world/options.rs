//! The options of a world.

use crate::models::ModelBug;
use crate::scenarios::Scenario;

/// A deliberate bug that the invariants must detect.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Mutant {
    #[default]
    None,
    /// The Raft log acknowledges entries before they are synced.
    LogBeforeSync,
    /// A vote is given but not stored.
    VoteNotSaved,
    /// The journal acknowledges records before they are synced.
    JournalBeforeSync,
    /// The journal acknowledges every third record without storing it.
    JournalDrops,
    /// The node does not watch its pending writes.
    StallUnnoticed,
    /// A bug of the model proxy, injected at its port.
    Model(ModelBug),
    /// A bug in the product itself, in builds with the feature `mutants`.
    Inside(&'static str),
}

impl Mutant {
    const ALL: [(Self, &'static str); 12] = [
        (Self::None, "none"),
        (Self::LogBeforeSync, "log-before-sync"),
        (Self::VoteNotSaved, "vote-not-saved"),
        (Self::JournalBeforeSync, "journal-before-sync"),
        (Self::JournalDrops, "journal-drops"),
        (Self::StallUnnoticed, "stall-unnoticed"),
        (Self::Model(ModelBug::SentBeforeCommit), "model-sent-before-commit"),
        (Self::Model(ModelBug::StreamBeforeSeal), "model-stream-before-seal"),
        (Self::Model(ModelBug::StreamWhileStale), "model-stream-while-stale"),
        (Self::Model(ModelBug::OutputLimitNotSent), "model-output-limit-not-sent"),
        (Self::Model(ModelBug::AbandonedOutputFree), "model-abandoned-output-free"),
        (Self::Model(ModelBug::WithheldOutputFree), "model-withheld-output-free"),
    ];

    pub fn parse(text: &str) -> Option<Self> {
        let outside = Self::ALL.into_iter().find(|(_, name)| *name == text).map(|(mutant, _)| mutant);
        outside.or_else(|| inside().into_iter().find(|name| *name == text).map(Self::Inside))
    }

    /// Returns the names of all mutants.
    pub fn names() -> Vec<&'static str> {
        let outside = Self::ALL.into_iter().filter(|(mutant, _)| *mutant != Self::None);
        outside.map(|(_, name)| name).chain(inside()).collect()
    }

    /// Activates the mutant for the whole process.
    pub(crate) fn choose(self) {
        #[cfg(feature = "mutants")]
        if let Self::Inside(name) = self
            && let Some(mutant) = only1mcp_domain::mutants::Mutant::parse(name)
        {
            only1mcp_domain::mutants::choose(mutant);
        }
    }

    pub fn name(self) -> &'static str {
        if let Self::Inside(name) = self {
            return name;
        }
        Self::ALL.into_iter().find(|(mutant, _)| *mutant == self).map_or("none", |(_, name)| name)
    }
}

/// Returns the product mutants in this build.
fn inside() -> Vec<&'static str> {
    #[cfg(feature = "mutants")]
    return only1mcp_domain::mutants::Mutant::ALL.into_iter().map(|(_, name)| name).collect();
    #[cfg(not(feature = "mutants"))]
    Vec::new()
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Options {
    pub seed: u64,
    pub scenario: Scenario,
    pub mutant: Mutant,
}

impl Options {
    /// Returns the options as arguments of the fuzz binary.
    pub fn arguments(&self) -> String {
        let mut text = format!("--reproduce {}", self.seed);
        if self.scenario != Scenario::default() {
            text.push_str(&format!(" --scenario {}", self.scenario.name()));
        }
        if self.mutant != Mutant::None {
            text.push_str(&format!(" --mutant {}", self.mutant.name()));
        }
        text
    }
}
