//! Builds rules, and shows their results as text.

use std::sync::Arc;

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Glob, InspectionAction, InspectionRule};
use only1mcp_inspection::{Examination, Scanner};

pub fn rule(id: &str, action: InspectionAction, patterns: &[&str]) -> InspectionRule {
    InspectionRule {
        action,
        patterns: patterns.iter().map(|pattern| (*pattern).to_owned()).collect(),
        ..InspectionRule::new(TenantId::system(), RecordId::new(id).unwrap(), Glob::new("*").unwrap())
    }
}

pub fn compile(rules: &[InspectionRule]) -> Vec<Arc<Scanner>> {
    rules.iter().map(|rule| Arc::new(Scanner::new(rule, &[]))).collect()
}

pub fn findings(examination: &Examination) -> Vec<String> {
    let all = examination.findings.iter();
    all.map(|one| format!("{} {} {} {}", one.rule, one.kind, one.count, one.pointer)).collect()
}

pub fn objections(examination: &Examination, scanners: &[Arc<Scanner>]) -> Vec<String> {
    let all = examination.objections(scanners).into_iter();
    all.map(|one| format!("{} {}: {}", one.rule, one.reason.code(), one.detail)).collect()
}
