//! What the report and the OSCAL documents of a pack are made of.

use only1mcp_controls::{Lapse, standard};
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

    /// Returns the times in the period in which a control did not hold.
    pub(crate) fn lapses_of(&self, control: &str) -> Vec<&Lapse> {
        let lapses = self.summary.timeline.lapses.iter();
        lapses.filter(|lapse| lapse.controls_of(&self.manifest.framework).contains(&control)).collect()
    }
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
