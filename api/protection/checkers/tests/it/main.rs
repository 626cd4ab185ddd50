//! Tests of both protocols on requests and responses. The gateway's tests send them to real servers.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod exemptions;
mod fuzz;
mod presidio;
mod support;
mod webhook;

use only1mcp_checkers::{Check, CheckError, Checked, Subject};
use only1mcp_domain::ids::{PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::{Checker, CheckerType, Glob, InspectionAction, InspectionRule, Place};
use only1mcp_inspection::{Examination, Exemptions};
use serde_json::Value;

fn checker(r#type: CheckerType) -> Checker {
    let (tenant, id) = (TenantId::new("acme").unwrap(), RecordId::new("guard").unwrap());
    Checker::new(tenant, id, r#type, "https://checker.example/analyze")
}

/// Checks `arguments`. `respond` gets each request's body and returns the response's. Returns the result, and each
/// finding as `action kind pointer count`.
fn check(
    checker: &Checker,
    action: InspectionAction,
    arguments: &str,
    respond: impl FnMut(Value) -> String,
) -> Result<(Checked, Vec<String>), CheckError> {
    check_except(Exemptions::default(), checker, action, arguments, respond)
}

fn check_except(
    exemptions: Exemptions,
    checker: &Checker,
    action: InspectionAction,
    arguments: &str,
    respond: impl FnMut(Value) -> String,
) -> Result<(Checked, Vec<String>), CheckError> {
    let plain =
        InspectionRule::new(checker.tenant.clone(), RecordId::new("r").unwrap(), Glob::new("*").unwrap());
    let (rule, principal) = (InspectionRule { action, ..plain }, PrincipalId::new("ann").unwrap());
    let subject = Subject {
        rule: &rule,
        principal: &principal,
        item: "crm__find",
        place: Place::Arguments,
        json: arguments,
    };
    let (check, requests) = Check::start(checker, subject)?;
    let bodies = requests.iter().map(|request| serde_json::from_str::<Value>(request.body()).unwrap());
    let (responses, mut examination) = (Vec::from_iter(bodies.map(respond)), Examination::new(exemptions));
    let checked = check.finish(subject, &responses, &mut examination)?;
    let findings = examination.findings.iter();
    let shown =
        findings.map(|one| format!("{} {} {} {}", one.action.name(), one.kind, one.pointer, one.count));
    Ok((checked, shown.collect()))
}
