//! Measures precision, recall and throughput of each built-in detector: `cargo xtask bench detectors -- --data DIR`.
//!
//! `deploy/manual/guides/detectors.md` lists the files that `DIR` must hold. That page summarizes what it prints.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    clippy::cast_precision_loss,
    clippy::disallowed_types,
    reason = "a benchmark may fail loudly, and measures real time"
)]

mod data;

use std::hint::black_box;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use only1mcp_detectors::{DetectorSet, Match};
use only1mcp_domain::model::{Detector, Transport};
use only1mcp_domain_test_support::secrets::{Generator, upstream};
use serde_json::Value;

use crate::data::{Data, Label, Labeled};

const UPSTREAMS: usize = 20;
const MEASURING_TIME: Duration = Duration::from_millis(500);

fn main() -> ExitCode {
    let Some(directory) = std::env::args().skip_while(|argument| argument != "--data").nth(1) else {
        eprintln!("usage: cargo xtask bench detectors -- --data DIR (an absolute path)");
        return ExitCode::FAILURE;
    };
    let mut generator = Generator(1);
    let secrets: Vec<String> = (0..UPSTREAMS).map(|_| generator.text(32)).collect();
    let with_header = |secret: &String| {
        upstream(Transport::Http { url: "https://crm.example/mcp".into() }, &[("X-Api-Key", secret.as_str())])
    };
    let upstreams: Vec<_> = secrets.iter().map(with_header).collect();
    let data = Data::read(&PathBuf::from(directory), &secrets);

    println!(
        "{} harmless items, {} labeled texts; throughput on {} bytes of JSON and {} bytes of prose\n",
        data.harmless.len(),
        data.labeled.len(),
        data.json.len(),
        data.prose.len()
    );
    println!("| detector | false alarms | precision | recall | MB/s, JSON | MB/s, prose |");
    println!("|---|---|---|---|---|---|");
    let each = Detector::ALL.iter().map(|detector| (detector.name(), std::slice::from_ref(detector)));
    for (name, detectors) in each.chain([("all", Detector::ALL)]) {
        let set = DetectorSet::new(detectors, &[], &upstreams).unwrap();
        let alarms = data.harmless.iter().filter(|item| raises_alarm(&set, item)).count();
        let (precision, recall) = accuracy(&set, detectors, &data.labeled);
        let (json, prose) = (throughput(&set, &data.json), throughput(&set, &data.prose));
        println!("| `{name}` | {alarms} | {precision} | {recall} | {json:.0} | {prose:.0} |");
    }
    ExitCode::SUCCESS
}

/// Searches an item in both forms in which a call can carry it: as values, and as JSON in a text.
fn raises_alarm(set: &DetectorSet, item: &Value) -> bool {
    has_match(set, "", item) || !set.find(&item.to_string()).is_empty()
}

fn has_match(set: &DetectorSet, field: &str, value: &Value) -> bool {
    match value {
        Value::String(text) => !set.find_in_field(field, text).is_empty(),
        Value::Number(number) => !set.find_in_field(field, &number.to_string()).is_empty(),
        Value::Array(elements) => elements.iter().any(|element| has_match(set, field, element)),
        Value::Object(members) => members.iter().any(|(name, member)| has_match(set, name, member)),
        Value::Null | Value::Bool(_) => false,
    }
}

/// Returns precision and recall. A match is correct if it overlaps a label of its own detector.
fn accuracy(set: &DetectorSet, detectors: &[Detector], texts: &[Labeled]) -> (String, String) {
    let agree = |found: &Match<'_>, label: &Label| {
        found.kind.starts_with(label.detector.name())
            && found.range.start < label.range.end
            && label.range.start < found.range.end
    };
    let (mut correct, mut reported, mut recalled, mut labeled) = (0, 0, 0, 0);
    for Labeled { text, labels } in texts {
        let matches = set.find(text);
        reported += matches.len();
        correct += matches.iter().filter(|found| labels.iter().any(|label| agree(found, label))).count();
        for label in labels.iter().filter(|label| detectors.contains(&label.detector)) {
            labeled += 1;
            recalled += usize::from(matches.iter().any(|found| agree(found, label)));
        }
    }
    (share(correct, reported), share(recalled, labeled))
}

fn share(part: usize, whole: usize) -> String {
    format!("{:.1} % ({part} of {whole})", 100.0 * part as f64 / whole as f64)
}

/// Returns the megabytes a second of the fastest search, which other processes disturbed least.
fn throughput(set: &DetectorSet, text: &str) -> f64 {
    let (started, mut fastest) = (Instant::now(), Duration::MAX);
    while started.elapsed() < MEASURING_TIME {
        let round = Instant::now();
        black_box(set.find(black_box(text)));
        fastest = fastest.min(round.elapsed());
    }
    text.len() as f64 / fastest.as_secs_f64() / 1e6
}
