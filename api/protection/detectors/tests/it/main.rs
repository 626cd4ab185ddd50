//! Tests of the detectors through their public interface.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod budget;
mod confidence;
mod credentials;
mod forms;
mod irregular;
mod joint;
mod json;
mod patterns;
mod personal;
mod redactor;
mod secrets;

use only1mcp_detectors::{DetectorSet, Match};
use only1mcp_domain::model::Detector;

fn all_detectors() -> DetectorSet {
    DetectorSet::new(Detector::ALL, &[], &[]).unwrap()
}

/// Returns each match as `kind value`.
fn shown(text: &str, matches: &[Match<'_>]) -> Vec<String> {
    matches.iter().map(|found| format!("{} {}", found.kind, &text[found.range.clone()])).collect()
}

fn found(set: &DetectorSet, text: &str) -> Vec<String> {
    shown(text, &set.find(text))
}

#[track_caller]
fn assert_clean(set: &DetectorSet, texts: &[&str]) {
    for text in texts {
        assert_eq!(found(set, text), [""; 0], "{text}");
    }
}
