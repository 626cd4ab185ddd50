//! The specification's `compliance-reports.yaml` and `soc2-controls.yaml`, as they stand.

use only1mcp_proto::admin::record::Kind;
use only1mcp_proto::model as m;

use crate::world::{document, faults, kinds};

const REPORTS: &str = include_str!("../../../../deploy/manual/compliance/compliance-reports.yaml");
const CONTROLS: &str = include_str!("../../../../deploy/manual/compliance/soc2-controls.yaml");

fn frameworks(text: &str) -> Vec<m::Framework> {
    let framework = |kind| match kind {
        Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::Framework(one)) }) => Some(one),
        _ => None,
    };
    kinds(text).into_iter().filter_map(framework).collect()
}

#[test]
fn every_field_of_compliance_reports_is_read() {
    let records = r#"
sinks: [{id: compliance, type: mail, enabled: false}]
schedules:
  - id: access_review
    report: sql
    frequency: monthly
    sinks: [compliance]
    query: "SELECT user_id, role, last_access, permissions_used\nFROM user_access_summary\nWHERE period = 'last_30_days'\n"
  - id: phi_access
    report: sql
    frequency: weekly
    sinks: [compliance]
    query: "SELECT * FROM audit_log\nWHERE resource_type = 'phi_data'\nAND timestamp > NOW() - INTERVAL '7 days'\n"
dashboards:
  - id: data_access
    widgets:
      - id: query
        type: table
        query: "SELECT * FROM audit_log\nWHERE actor_id = $user_id\nAND action IN ('DataAccess', 'DataExport')\n"
frameworks:
  - id: soc2
    schedules: [access_review]
    controls:
      - {id: CC6.1, description: Logical and Physical Access Controls}
      - {id: CC6.2, description: Prior to Issuing System Credentials}
      - {id: CC6.3, description: Role-Based Access Control}
      - {id: CC7.1, description: Detection and Monitoring}
      - {id: CC7.2, description: Incident Response, standard_ids: [CC7.3, CC7.4]}
  - id: hipaa
    schedules: [phi_access]
    controls:
      - {id: 164.308(a)(3), description: Workforce Security}
      - {id: 164.308(a)(4), description: Information Access Management}
      - {id: 164.312(b), description: Audit Controls}
  - id: gdpr
    queries: [data_access]
    controls:
      - {id: Article 32, description: Security of Processing}
      - {id: Article 33, description: Breach Notification}
      - {id: Article 35, description: Data Protection Impact Assessment}
retention_policies:
  - tenant: system
    default_days: 2555
    authentication_days: 365
    data_access_days: 2555
    configuration_days: 1095
    security_days: 2555
    compliance_days: 3650
"#;
    let (read, expected) = (kinds(REPORTS), kinds(records));
    assert_eq!(read.len(), expected.len(), "{read:#?}");
    for record in &expected {
        assert!(read.contains(record), "{record:#?} is not among {read:#?}");
    }
    assert_eq!(document(REPORTS).records.iter().filter(|wanted| wanted.only_if_missing).count(), 1);
}

#[test]
fn soc2_controls_keep_their_numbers_and_get_those_of_the_aicpa() {
    let [framework] = &frameworks(CONTROLS)[..] else { panic!("{:#?}", kinds(CONTROLS)) };
    assert_eq!((&*framework.id, &*framework.standard), ("soc2-controls", "soc2"));
    assert_eq!((&*framework.reporting_frequency, &*framework.auditor), ("annual", "Big 4 Firm"));
    assert_eq!(framework.report_sections.len(), 5);
    let numbers = framework.controls.iter().map(|one| format!("{}={}", one.id, one.standard_ids.join("+")));
    assert_eq!(
        numbers.collect::<Vec<_>>(),
        ["CC1.1=CC6.1", "CC1.2=CC6.4", "CC2.1=CC8.1+CC7.1", "CC3.1=CC3.2", "CC4.1=CC7.2"]
    );
    let first = &framework.controls[0];
    assert_eq!(first.category, "CC1_logical_physical_access");
    assert_eq!(first.description, "Prevent unauthorized access");
    assert_eq!(first.implementation[2], "Session timeout (15 minutes idle)");
    assert_eq!(first.evidence[1], "MFA enrollment reports");
    assert_eq!(document(CONTROLS).remarks.len(), 5);
}

#[test]
fn numbers_of_the_aicpa_are_left_alone() {
    for text in [
        "soc2: {trust_service_criteria: {CC1_control_environment: {controls: [{id: CC1.1}]}}}",
        "compliance: {frameworks: {soc2: {controls: [{CC7.2: System monitoring}]}}}",
    ] {
        assert!(frameworks(text)[0].controls[0].standard_ids.is_empty(), "{text}");
    }
}

#[test]
fn report_with_sinks_is_a_schedule_and_takes_its_fields() {
    let text = "compliance: {frameworks: {f: {reports: [{r: {query: SELECT 1, sinks: [s], run_as: ann}}]}}}";
    let records = "
schedules: [{id: r, report: sql, frequency: on_demand, query: SELECT 1, sinks: [s], run_as: ann}]
frameworks: [{id: f, schedules: [r]}]";
    assert_eq!(kinds(text), kinds(records));
}

#[test]
fn mistakes_are_named() {
    for (text, problem) in [
        ("compliance: {retention: {authentification: 400}}", "did you mean \"authentication\""),
        ("compliance: {retention: {security: long}}", "not a whole number"),
        ("compliance: {frameworks: {f: {control: []}}}", "did you mean \"controls\""),
        ("compliance: {frameworks: {f: {reports: [{r: {schedule: on_demand}}]}}}", "has no query"),
        ("soc2: {reporting: {auditors: x}}", "did you mean \"auditor\""),
    ] {
        assert!(faults(text).contains(problem), "{text}: {}", faults(text));
    }
}
