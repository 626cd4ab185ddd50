//! Reads the public data sets, and adds generated secrets, because none of the sets labels any.

use std::ops::Range;
use std::path::Path;

use only1mcp_domain::model::Detector;
use only1mcp_domain_test_support::secrets::{ASSIGNMENTS, Generator, HEADERS, Sample};
use serde_json::{Value, json};

/// How many secrets of each format are generated.
const SAMPLE_ROUNDS: usize = 20;

pub struct Data {
    /// Tool definitions and the arguments of calls.
    pub harmless: Vec<Value>,
    pub labeled: Vec<Labeled>,
    /// All harmless items as one large result.
    pub json: String,
    /// The texts of the two labeled sets as one large result.
    pub prose: String,
}

pub struct Labeled {
    pub text: String,
    pub labels: Vec<Label>,
}

pub struct Label {
    pub detector: Detector,
    pub range: Range<usize>,
}

impl Data {
    pub fn read(directory: &Path, upstream_secrets: &[String]) -> Self {
        let read = |name: &str| {
            let path = directory.join(name);
            std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
        };
        let mut harmless = members(&read("tools.jsonl"), "tool");
        harmless.extend(members(&read("calls.jsonl"), "arguments"));
        let mut labeled = presidio(&read("presidio-synth-v2.json"));
        labeled.extend(asq_phi(&read("asq-phi.txt")));
        let prose = labeled.iter().map(|one| one.text.as_str()).collect::<Vec<_>>().join("\n");
        labeled.extend(generated(upstream_secrets));
        Self { json: serde_json::to_string(&harmless).unwrap(), harmless, labeled, prose }
    }
}

fn members(lines: &str, name: &str) -> Vec<Value> {
    lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()[name].clone()).collect()
}

/// Returns `None` for what no built-in detector looks for, such as names.
fn label(text: &str, kind: &Value, value: &Value) -> Option<Label> {
    let detector = match kind.as_str()? {
        "CREDIT_CARD" => Detector::PaymentCard,
        "IBAN_CODE" => Detector::Iban,
        "US_SSN" | "SOCIAL_SECURITY_NUMBER" => Detector::UsSsn,
        "MEDICAL_RECORD_NUMBER" => Detector::MedicalRecordNumber,
        "HEALTH_PLAN_BENEFICIARY_NUMBER" => Detector::HealthPlanNumber,
        _ => return None,
    };
    Some(Label { detector, range: range_of(text, value.as_str()?) })
}

fn range_of(text: &str, value: &str) -> Range<usize> {
    let start = text.find(value).unwrap();
    start..start + value.len()
}

fn presidio(file: &str) -> Vec<Labeled> {
    let all: Vec<Value> = serde_json::from_str(file).unwrap();
    let read = |one: &Value| {
        let (text, spans) = (one["full_text"].as_str().unwrap(), one["spans"].as_array().unwrap());
        let labels = spans.iter().filter_map(|span| label(text, &span["entity_type"], &span["entity_value"]));
        Labeled { text: text.to_owned(), labels: labels.collect() }
    };
    all.iter().map(read).collect()
}

fn asq_phi(file: &str) -> Vec<Labeled> {
    let read = |block: &str| {
        let (text, tags) = block.split_once("===PHI_TAGS===").unwrap();
        let tags = tags.trim().lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        let labels = tags.filter_map(|tag| label(text, &tag["identifier_type"], &tag["value"]));
        Labeled { text: text.to_owned(), labels: labels.collect() }
    };
    file.split("===QUERY===").skip(1).map(read).collect()
}

/// Puts each secret after a line break, in JSON inside a JSON string.
fn generated(upstream_secrets: &[String]) -> Vec<Labeled> {
    let mut generator = Generator(2);
    let configured = upstream_secrets.iter().map(|secret| Sample {
        kind: Detector::UpstreamSecret.name().to_owned(),
        secret: secret.clone(),
        text: secret.clone(),
    });
    let embed = |sample: Sample| {
        let inner = json!({"output": format!("done\n{}\n", sample.text)}).to_string();
        let text = json!({"body": inner}).to_string();
        let range = range_of(&text, &sample.secret.replace('\n', r"\\n"));
        let detector = Detector::select(sample.kind.split('.').next().unwrap())[0];
        Labeled { text, labels: vec![Label { detector, range }] }
    };
    let mut credentials = Vec::new();
    for (detector, forms, length) in
        [(Detector::AssignedSecret, &ASSIGNMENTS[..], 12), (Detector::AuthorizationHeader, &HEADERS, 32)]
    {
        for form in forms.repeat(SAMPLE_ROUNDS) {
            let secret = generator.text(length);
            credentials.push(Sample {
                kind: detector.name().to_owned(),
                text: form.replace('§', &secret),
                secret,
            });
        }
    }
    (0..SAMPLE_ROUNDS)
        .flat_map(|_| generator.samples())
        .chain(configured)
        .chain(credentials)
        .map(embed)
        .collect()
}
