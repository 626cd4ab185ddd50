//! Tries inspection rules on a sample with the gateway's own code. Nothing is sent or recorded.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::inspection::{Finding, Objection};
use only1mcp_domain::model::{Detector, InspectionRule, Place};
use only1mcp_domain::time::TimestampMs;
use only1mcp_inspection::{Examination, Exemptions, Scanner, Schema};
use only1mcp_proto::model as m;
use serde_json::value::RawValue;

/// What the gateway would do with a sample.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TrialOutcome {
    Passed,
    Observed,
    NotChecked,
    Masked,
    NeedsApproval,
    Refused,
}

impl TrialOutcome {
    pub fn name(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Observed => "observed",
            Self::NotChecked => "not_checked",
            Self::Masked => "masked",
            Self::NeedsApproval => "approval_required",
            Self::Refused => "refused",
        }
    }
}

#[derive(Clone, Debug)]
pub struct TrialResult {
    pub outcome: TrialOutcome,
    pub findings: Vec<Finding>,
    /// The sample after masking, if that changed it.
    pub masked: Option<String>,
    /// The objection that decides the outcome.
    pub objection: Option<Objection>,
}

/// Compiled rules. Their tools and roles are ignored.
pub struct Trial {
    scanners: Vec<Arc<Scanner>>,
    place: Place,
    schema: Option<Schema>,
    exemptions: Exemptions,
    /// Why some exemptions are not applied.
    unapplied: BTreeSet<String>,
}

impl Trial {
    /// `schema` stands for the tool's input schema. Errors: a rule does not compile, or `schema` is not JSON.
    pub fn new(mut rules: Vec<InspectionRule>, place: Place, schema: Option<&str>) -> Result<Self, String> {
        rules.sort_by(|a, b| (a.priority, &a.id).cmp(&(b.priority, &b.id)));
        let scanners: Vec<Arc<Scanner>> =
            rules.iter().map(|rule| Arc::new(Scanner::new(rule, &[]))).collect();
        if let Some((id, why)) =
            scanners.iter().find_map(|scanner| Some((&scanner.rule.id, scanner.error()?)))
        {
            return Err(format!("rule {id}: {why}"));
        }
        if let Some(Err(error)) = schema.map(serde_json::from_str::<&RawValue>) {
            return Err(format!("the input schema is not JSON: {error}"));
        }
        Ok(Self {
            scanners,
            place,
            schema: schema.filter(|_| place == Place::Arguments).map(Schema::new),
            exemptions: Exemptions::default(),
            unapplied: BTreeSet::new(),
        })
    }

    /// Applies the exemptions that are in force for `tool`; without one, those for all tools.
    /// Errors: the field that is invalid.
    pub fn exempting(
        mut self,
        all: &[m::InspectionExemption],
        tool: Option<&str>,
        now_ms: u64,
    ) -> Result<Self, String> {
        let mut usable = Vec::new();
        for one in
            all.iter().filter(|one| self.scanners.iter().any(|scanner| scanner.rule.id.as_str() == one.rule))
        {
            let why = match super::exemptions::decode(one)? {
                None => "its exempt values are hidden from you",
                Some(_) if tool.is_none() && one.tools != "*" => {
                    "some exemptions depend on the tool, and none was given"
                }
                Some(exemption) => {
                    usable.push(Arc::new(exemption));
                    continue;
                }
            };
            self.unapplied.insert(format!("rule {}: {why}", one.rule));
        }
        Ok(Self { exemptions: Exemptions::new(&usable, tool, TimestampMs(now_ms)), ..self })
    }

    /// Says which parts of the rules the trial leaves out.
    pub fn omissions(&self) -> Vec<String> {
        let mut omissions: Vec<String> = self.unapplied.iter().cloned().collect();
        for rule in self.scanners.iter().map(|scanner| &scanner.rule) {
            let mut detectors = rule.detectors.iter().flat_map(|name| Detector::select(name));
            let parts = [
                (!rule.checker.is_empty(), "its external checker is not called"),
                (rule.input_schema && self.schema.is_none(), "no input schema was given"),
                (
                    detectors.any(|one| one == Detector::UpstreamSecret),
                    "only nodes know the secrets of upstreams",
                ),
            ];
            let left_out = parts.into_iter().filter(|(applies, _)| *applies && rule.inspects(self.place));
            omissions.extend(left_out.map(|(_, why)| format!("rule {}: {why}", rule.id)));
        }
        omissions
    }

    /// `sample` is a JSON object or array, or else a text that is inspected as one string value.
    pub fn run(&self, sample: &str) -> TrialResult {
        let is_json =
            sample.trim_start().starts_with(['{', '[']) && serde_json::from_str::<&RawValue>(sample).is_ok();
        let json =
            if is_json { sample.trim().to_owned() } else { serde_json::Value::from(sample).to_string() };
        let mut examination = Examination::new(self.exemptions.clone());
        if let Some(schema) = &self.schema {
            examination.validate(&self.scanners, schema, &json);
        }
        examination.scan(&self.scanners, self.place, &json);
        let objections = examination.objections(&self.scanners);
        let objection = objections.into_iter().min_by_key(|one| one.reason == Reason::ApprovalRequired);
        let outcome = match &objection {
            Some(one) if one.reason == Reason::ApprovalRequired => TrialOutcome::NeedsApproval,
            Some(_) => TrialOutcome::Refused,
            None if examination.changed.is_some() => TrialOutcome::Masked,
            None if examination.findings.is_empty() => TrialOutcome::Passed,
            None if examination.findings.iter().all(|one| one.cause().is_some()) => TrialOutcome::NotChecked,
            None => TrialOutcome::Observed,
        };
        let as_given =
            |json: String| if is_json { json } else { serde_json::from_str::<String>(&json).unwrap_or(json) };
        TrialResult {
            outcome,
            findings: examination.findings,
            masked: examination.changed.map(as_given),
            objection,
        }
    }
}
