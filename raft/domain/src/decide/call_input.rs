//! What is kept of a call's input, so that the call can be decided again when its content is read later.

use std::collections::BTreeSet;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::decide::guard::Failures;
use crate::decide::{Arguments, Hints};
use crate::hash::sha256;
use crate::model::{ArgumentCondition, IfAbsent, Pattern, Quantifier};

/// The input of an admitted call. Nodes of different versions read it.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct CallInput {
    /// `None` if they are not known, as for a call that an earlier version admitted.
    pub arguments: Option<KeptArguments>,
    /// `None` if they were not looked up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hints: Option<Hints>,
}

/// A call's arguments or, if they are too large to keep, the results of the conditions on them.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum KeptArguments {
    Text(String),
    Results(ConditionResults),
}

/// The conditions that were tested on some arguments, by fingerprint. For any other, the arguments are unreadable.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct ConditionResults {
    held: BTreeSet<u32>,
    failed: BTreeSet<u32>,
}

/// Records the results of conditions, or supplies recorded ones.
#[derive(Clone, Copy, Debug)]
pub(super) enum Memo<'a> {
    Record(&'a Mutex<ConditionResults>),
    Replay(&'a ConditionResults),
}

impl CallInput {
    /// Returns the arguments' text, if it is kept.
    pub fn text(&self) -> Option<&str> {
        match self.arguments.as_ref()? {
            KeptArguments::Text(text) => Some(text),
            KeptArguments::Results(_) => None,
        }
    }
}

impl KeptArguments {
    /// Returns them in the form that the evaluator takes.
    pub fn to_arguments(&self) -> Arguments<'_> {
        match self {
            Self::Text(text) => Arguments::new(text),
            Self::Results(results) => Arguments::new("").with_memo(Memo::Replay(results)),
        }
    }
}

impl ConditionResults {
    /// Returns the results of the conditions that `decide` tests on the arguments `text`.
    pub fn record(text: &str, decide: impl FnOnce(Arguments<'_>)) -> Self {
        let results = Mutex::default();
        decide(Arguments::new(text).with_memo(Memo::Record(&results)));
        results.into_inner()
    }
}

impl Memo<'_> {
    pub(super) fn failures(
        self,
        condition: &ArgumentCondition,
        default: Quantifier,
        test: impl FnOnce() -> Failures,
    ) -> Failures {
        let key = fingerprint(condition, default);
        match self {
            Self::Replay(results) => match (results.held.contains(&key), results.failed.contains(&key)) {
                (true, false) => Failures::NONE,
                (false, true) => Failures::ARGUMENT,
                (false, false) | (true, true) => Failures::ARGUMENT_MISSING,
            },
            Self::Record(results) => {
                let failures = test();
                let mut results = results.lock();
                results.held.extend(failures.is_empty().then_some(key));
                results.failed.extend((failures == Failures::ARGUMENT).then_some(key));
                failures
            }
        }
    }
}

/// Covers all that the result depends on. It can be short, because callers do not write conditions.
fn fingerprint(condition: &ArgumentCondition, default: Quantifier) -> u32 {
    let ArgumentCondition {
        tools: _,
        pointer,
        equals,
        one_of,
        prefix,
        min,
        max,
        length_min,
        length_max,
        pattern,
        not,
        within,
        hosts,
        elements,
        if_absent,
    } = condition;
    let tests = (equals, one_of, prefix, min, max, length_min, length_max, within, hosts);
    let modes = (not, elements.unwrap_or(default).name(), if_absent.map(IfAbsent::name));
    let text = serde_json::to_vec(&(pointer, tests, pattern.as_ref().map(Pattern::as_str), modes));
    let [a, b, c, d, ..] = sha256(&[&text.unwrap_or_default()]).0;
    u32::from_be_bytes([a, b, c, d])
}
