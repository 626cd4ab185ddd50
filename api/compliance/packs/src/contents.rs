//! What the report and the OSCAL documents of a pack are made of.

use std::ops::Range;

use only1mcp_controls::{Control, Coverage, Lapse, standard};
use only1mcp_documents::RenderError;
use only1mcp_domain::model::Framework;
use only1mcp_proto::admin as pb;
use only1mcp_text::time::utc_text;

use crate::collect::Summary;
use crate::manifest::{Manifest, PackFile};
use crate::{oscal, report};

pub struct Contents {
    /// With all tables, their files and all gaps.
    pub manifest: Manifest,
    /// The tenant's records for the pack's framework.
    pub frameworks: Vec<Framework>,
    /// The status at the time of the export.
    pub status: pb::GetControlStatusResponse,
    pub summary: Summary,
}

impl Contents {
    pub fn files(&self) -> Result<Vec<PackFile>, RenderError> {
        let report = report::document(self);
        Ok(vec![
            PackFile { name: "report.html".to_owned(), content: report.html().into_bytes() },
            PackFile { name: "report.pdf".to_owned(), content: report.pdf()? },
            PackFile::json("oscal-component-definition.json", &oscal::component_definition(self)),
            PackFile::json("oscal-assessment-results.json", &oscal::assessment_results(self)),
        ])
    }

    pub(crate) fn framework_name(&self) -> &str {
        let id = self.manifest.framework.as_str();
        standard(id).map_or(id, |standard| standard.name)
    }

    pub(crate) fn check_title<'c>(&'c self, id: &'c str) -> &'c str {
        self.status.checks.iter().find(|check| check.id == id).map_or(id, |check| check.title.as_str())
    }

    /// Returns the controls that a lapse concerns, by the mapping of its time and by today's.
    pub(crate) fn controls_of<'c>(&'c self, lapse: &'c Lapse) -> Vec<&'c str> {
        let mut all = lapse.controls_of(&self.manifest.framework);
        for control in mapped_controls(&self.manifest) {
            if !all.contains(&control.id) && control.checks().any(|check| check.name() == lapse.check) {
                all.push(control.id);
            }
        }
        all
    }

    /// Counts the lapses of a control. A bare number means that it was checked throughout the period.
    pub(crate) fn lapse_count_text(&self, id: &str) -> String {
        let timeline = &self.summary.timeline;
        let count = timeline.lapses.iter().filter(|lapse| self.controls_of(lapse).contains(&id)).count();
        let control = mapped_controls(&self.manifest).iter().find(|control| control.id == id);
        match (count, control.map_or(Coverage::None, |control| timeline.coverage(control))) {
            (_, Coverage::Whole) => count.to_string(),
            (0, Coverage::None) => "Not checked".to_owned(),
            (_, Coverage::None | Coverage::Part) => format!("{count}, partly checked"),
        }
    }
}

pub(crate) fn mapped_controls(manifest: &Manifest) -> &'static [Control] {
    standard(&manifest.framework).map(|standard| standard.controls).unwrap_or_default()
}

/// Describes the first few times, and counts the others; `None` if there are none.
pub(crate) fn times_text(times: &[Range<u64>]) -> Option<String> {
    const SHOWN: usize = 5;
    let first = times
        .iter()
        .take(SHOWN)
        .map(|time| format!("from {} to {}", utc_text(time.start), utc_text(time.end)));
    let more = (times.len() > SHOWN).then(|| format!("and at {} more times", times.len() - SHOWN));
    (!times.is_empty()).then(|| Vec::from_iter(first.chain(more)).join(", "))
}

pub(crate) fn status_text(status: &str) -> &str {
    match status {
        "met" => "Met",
        "not_met" => "Not met",
        "outside" => "Outside the gateway",
        "unknown" => "Unknown",
        other => other,
    }
}

pub(crate) fn lapse_text(lapse: &Lapse) -> String {
    format!(
        "{} to {}",
        utc_text(lapse.from_ms),
        lapse.to_ms.map_or_else(|| "the end of the period".to_owned(), utc_text)
    )
}
