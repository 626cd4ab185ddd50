//! The company's declarations of health data and customer data, its agreement, and the invented ids that its calls name.

use anyhow::Result;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::inspection::{ArgumentReport, Finding};
use only1mcp_domain::model::{
    Agreement, DataClass, DataDeclaration, Detector, Glob, InspectionAction, InspectionRule, Place,
};
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use rand::SeedableRng as _;
use rand::rngs::StdRng;

use crate::calls::{SampleCall, pick};
use crate::defaults;
use crate::people::Member;
use crate::timeline::Step;
use crate::tools::CLAIMS_TOOL;

/// Its own, so that the rest of the history does not depend on this module.
const SEED: u64 = 5;
const PATIENTS: u64 = 10;
const CUSTOMERS: u64 = 50;
/// A call names one more subject for each such part of its result.
const BYTES_PER_SUBJECT: u64 = 20_000;
const SUBJECTS_MAX: u64 = 500;
const PAYMENT: &str = "payment";
const SALES: &str = "sales";
const ANALYTICS: &str = "analytics";
/// The inspection rule that looks for undeclared data, and the tool in whose calls it finds some.
const RULE: &str = "personal-data";
const UNDECLARED_TOOL: &str = "tickets__create";

pub fn records(tenant: &TenantId, now: TimestampMs) -> Result<Vec<Command>> {
    let claims = DataDeclaration {
        subject_arguments: vec!["/patients".to_owned()],
        purposes: vec![PAYMENT.to_owned(), "operations".to_owned()],
        require_purpose: true,
        description: "sample data: claims of the company's health plan".to_owned(),
        ..DataDeclaration::new(
            tenant.clone(),
            RecordId::new("claims")?,
            Glob::new(CLAIMS_TOOL)?,
            DataClass::Health,
        )
    };
    let customers = DataDeclaration {
        tools: vec![Glob::new("crm__*")?, Glob::new("warehouse__*")?],
        subject_arguments: vec!["/customers".to_owned()],
        purposes: vec![SALES.to_owned(), ANALYTICS.to_owned()],
        description: "sample data: customer accounts".to_owned(),
        ..DataDeclaration::new(
            tenant.clone(),
            RecordId::new("customers")?,
            Glob::new("*")?,
            DataClass::Personal,
        )
    };
    // It expires soon, so that the history has its first reminder.
    let agreement = Agreement {
        party: "Sample Benefits Administrator".to_owned(),
        reference: "SAMPLE-BAA-1".to_owned(),
        upstreams: vec!["benefits".to_owned()],
        expires_at: Some(now.plus_ms(25 * DAY_MS)),
        description: "sample data".to_owned(),
        ..Agreement::new(tenant.clone(), RecordId::new("benefits")?)
    };
    let rule = InspectionRule {
        detectors: vec![Detector::MedicalRecordNumber.group().to_owned()],
        description: "sample data: reports undeclared health data and personal data".to_owned(),
        ..InspectionRule::new(tenant.clone(), RecordId::new(RULE)?, Glob::new("*")?)
    };
    Ok(vec![defaults::put(claims), defaults::put(customers), defaults::put(agreement), defaults::put(rule)])
}

/// Lets an analyst look up a claim in every other step.
pub fn add_to(steps: &mut [Step], members: &[Member]) -> Result<()> {
    let random = &mut StdRng::seed_from_u64(SEED);
    for step in steps.iter_mut().step_by(2) {
        let analyst = pick(members, random, |member| u32::from(member.roles.contains(&"analyst")))?;
        step.calls.push(SampleCall::of_tool(analyst, CLAIMS_TOOL, 2_000, random)?);
    }
    Ok(())
}

impl SampleCall {
    /// Returns the arguments that name its patients or customers; `None` for a tool without declared data.
    pub fn arguments(&self) -> Option<String> {
        let (member, prefix, population) = match self.purpose() {
            "" => return None,
            PAYMENT => ("patients", 'P', PATIENTS),
            _ => ("customers", 'C', CUSTOMERS),
        };
        let count = (1 + self.result_bytes / BYTES_PER_SUBJECT).min(SUBJECTS_MAX);
        let first = 1_001 + self.random_number() % (population * count);
        let ids: Vec<String> =
            (first..first + count).map(|number| format!("\"{prefix}-{number}\"")).collect();
        Some(format!("{{\"{member}\":[{}]}}", ids.join(",")))
    }

    /// Empty for a tool without declared data.
    pub fn purpose(&self) -> &'static str {
        match self.upstream.as_str() {
            "benefits" => PAYMENT,
            "crm" => SALES,
            "warehouse" => ANALYTICS,
            _ => "",
        }
    }

    /// Returns what the inspection rule found in its arguments, if anything.
    pub fn inspected(&self) -> Option<ArgumentReport> {
        if self.tool != UNDECLARED_TOOL || !self.random_number().is_multiple_of(20) {
            return None;
        }
        let finding = Finding {
            rule: RecordId::new(RULE).ok()?,
            action: InspectionAction::Observe,
            place: Place::Arguments,
            kind: Detector::MedicalRecordNumber.name().to_owned(),
            pointer: "/text".to_owned(),
            count: 1,
        };
        Some(ArgumentReport { findings: vec![finding], ..ArgumentReport::default() })
    }

    fn random_number(&self) -> u64 {
        let [high, low, ..] = self.argument_digest.0;
        u64::from(u16::from_be_bytes([high, low]))
    }
}
