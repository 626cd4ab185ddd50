//! The codes and positions that stand for a label in FHIR, CDA and HL7 version 2.

use std::sync::LazyLock;

use memchr::memmem::Finder;

use super::cells::{Cells, Style};
use crate::bytes::{Offsets, contains, split};

const SSN: &str = "SSN";
const MRN: &str = "MRN";
const INSURANCE: &str = "insurance number";
const SSN_OID: &str = "2.16.840.1.113883.4.1";

static LANDMARKS: LazyLock<[Finder<'static>; 3]> =
    LazyLock::new(|| ["coding", "PID|", SSN_OID].map(Finder::new));

/// Returns the offsets near which a code may label a value.
pub(crate) fn landmarks(text: &str) -> Vec<usize> {
    let mut offsets = Vec::new();
    if text.len() <= SSN_OID.len() {
        return offsets;
    }
    for finder in LANDMARKS.iter() {
        let starts_name = |at: &usize| {
            matches!(text.before(*at), b'"' | b'\'' | b'<' | b':' | b'\r' | b'\n' | 0)
                || text.head(*at).ends_with(b"  ")
        };
        offsets.extend(finder.find_iter(text.as_bytes()).filter(starts_name));
    }
    offsets
}

/// Source: HL7 table 0203, identifier type.
pub(super) fn of_type(code: &str) -> Option<&'static str> {
    match code {
        "SS" | "SB" => Some(SSN),
        "MR" | "MRT" => Some(MRN),
        "MB" | "MC" | "MA" | "SN" => Some(INSURANCE),
        _ => None,
    }
}

pub(super) fn of_system(system: &str) -> Option<&'static str> {
    (system.trim_start_matches("urn:oid:") == SSN_OID).then_some(SSN)
}

/// Reads the identifiers in the segments for patient, guarantor and insurance.
pub(super) fn read_segments(cells: &mut Cells<'_>) {
    let text = cells.text;
    if !contains(text, "PID|") {
        return;
    }
    for segment in split(text, 0..text.len(), b'\n').flat_map(|line| split(text, line, b'\r')) {
        let name = text.part(&(segment.start..segment.start + 4));
        for (position, field) in split(text, segment, b'|').enumerate() {
            let usual = match (name, position) {
                ("PID|", 2 | 3) => MRN,
                ("PID|", 19) | ("GT1|", 12) | ("IN2|", 2) => SSN,
                ("IN1|", 36 | 49) => INSURANCE,
                _ => continue,
            };
            for repetition in split(text, field, b'~') {
                let mut components = split(text, repetition, b'^');
                let value = components.next().unwrap_or_default();
                let label = components.nth(3).and_then(|code| of_type(text.part(&code))).unwrap_or(usual);
                cells.push(value, Style::Bare, vec![label.into()]);
            }
        }
    }
}
