//! Shows the approver of a large model request what the rules found in it.

use std::collections::BTreeMap;
use std::ops::Range;

use bytestring::ByteString;
use only1mcp_domain::model::{InspectionAction, Place};
use serde_json::{Value, json};

use super::examine::CallInspection;
use crate::excerpt::Findings;

/// Per rule and kind, so that a frequent kind does not hide the others.
const PASSAGES_MAX: usize = 8;
/// Shown of a match, and on each side of it.
const PART_BYTES_MAX: usize = 120;

impl CallInspection {
    /// Findings keep no text, so this searches again. `request` is already masked.
    pub(crate) async fn findings_for_approver(&self, request: ByteString) -> Findings {
        let asking =
            self.report.findings.iter().filter(|one| one.action == InspectionAction::RequireApproval);
        let has_asked = |id| asking.clone().any(|one| one.rule == id);
        let scanners: Vec<_> =
            self.scanners.iter().filter(|one| has_asked(one.rule.id.clone())).cloned().collect();
        let places: Vec<Value> = asking
            .map(|one| json!({"rule": one.rule.as_str(), "kind": one.kind, "pointer": one.pointer}))
            .collect();
        if places.is_empty() {
            return Findings::default();
        }
        let Ok(_reserved) = self.reserve(Place::Arguments, &request).await else {
            return Findings { places, ..Findings::default() };
        };
        let (exemptions, request) = (self.exemptions.clone(), request.clone());
        let search = move || {
            let (mut ranked, mut matches) = (Vec::new(), 0_usize);
            for scanner in scanners {
                let mut counts = BTreeMap::<String, usize>::new();
                scanner.locate(&request, &exemptions, &mut |kind, text, range| {
                    let rank = counts.entry(kind.to_owned()).or_default();
                    if *rank < PASSAGES_MAX {
                        ranked.push((
                            *rank,
                            json!({"kind": kind, "offset": range.start, "text": around(text, &range)}),
                        ));
                    }
                    *rank += 1;
                    matches += 1;
                });
            }
            ranked.sort_by_key(|(rank, _)| *rank);
            (ranked.into_iter().map(|(_, passage)| passage).collect::<Vec<_>>(), matches)
        };
        let (passages, matches) = self.offload(search).await.unwrap_or_default();
        Findings { places, passages, matches }
    }
}

fn around<'t>(text: &'t str, range: &Range<usize>) -> &'t str {
    let start = text.ceil_char_boundary(range.start.saturating_sub(PART_BYTES_MAX));
    let end = text.floor_char_boundary(range.end.min(range.start + PART_BYTES_MAX) + PART_BYTES_MAX);
    text.get(start..end).unwrap_or_default()
}
