//! The specification's `cost-reporting.yaml` as it stands, and its entries for Apptio and CloudHealth.

use only1mcp_proto::admin::record::Kind;
use only1mcp_proto::model::plain_record::Kind as Plain;

use crate::world::{document, faults, kinds};

const FILE: &str = include_str!("files/cost-reporting.yaml");

/// Returns one line for each record, with the fields that the section sets.
fn summary(text: &str) -> Vec<String> {
    let line = |kind| match kind {
        Kind::Plain(plain) => match plain.kind.unwrap() {
            Plain::Dashboard(one) => {
                let widgets: Vec<_> =
                    one.widgets.iter().map(|widget| format!("{}={}", widget.id, widget.r#type)).collect();
                format!("dashboard {} {}", one.id, widgets.join(" "))
            }
            Plain::Alert(one) => {
                format!("alert {} {} {} {}", one.id, one.watch, one.threshold, one.sinks.join(","))
            }
            Plain::Sink(one) => {
                format!("sink {} {} {} {} {}", one.id, one.r#type, one.enabled, one.url, one.form)
            }
            Plain::Schedule(one) => {
                let (report, sinks) =
                    ([one.report, one.format, one.focus_version, one.layout].join(" "), one.sinks.join(","));
                format!(
                    "schedule {} {} {} {} {report} {sinks} {}",
                    one.id, one.enabled, one.frequency, one.period, one.run_as
                )
            }
            other => panic!("{other:?}"),
        },
        other => panic!("{other:?}"),
    };
    kinds(text)
        .into_iter()
        .map(line)
        .map(|line| line.split_whitespace().collect::<Vec<_>>().join(" "))
        .collect()
}

#[test]
fn every_part_becomes_a_record() {
    assert_eq!(
        summary(FILE),
        [
            "dashboard executive total_spend_mtd=metric spend_by_department=pie_chart trend_analysis=line_chart",
            "dashboard team_lead team_spend=table model_usage=bar_chart",
            "sink email mail false",
            "sink slack slack false",
            "sink pagerduty pagerduty false",
            "alert budget_exceeded budget 100 email,slack,pagerduty",
            "alert unusual_spike average_spike 200 email,slack",
            "schedule department_invoice true monthly statements",
        ]
    );
    let read = document(FILE);
    assert!(
        format!("{:?}", read.records[1].record).contains("WHERE project_id = $project_id\\nAND timestamp")
    );
    assert_eq!(read.records.iter().filter(|wanted| wanted.only_if_missing).count(), 3);
    assert_eq!(read.remarks.len(), 5, "{:#?}", read.remarks);
}

#[test]
fn sink_of_the_same_files_replaces_the_placeholder() {
    let sinks = "sinks: [{id: email, type: mail, to: [finance@example.com]}]";
    let mut separate = document(FILE);
    separate.add("sinks.yaml", document(sinks)).unwrap();
    let together = format!("{FILE}\n{sinks}");
    assert_eq!(separate.request(), document(&together).request());
    let emails: Vec<String> =
        summary(&together).into_iter().filter(|line| line.starts_with("sink email")).collect();
    assert_eq!(emails, ["sink email mail true"]);
}

#[test]
fn conditions_take_a_factor_and_others_are_refused() {
    let file = |condition: &str| format!("cost_reporting: {{alerts: [a: {{condition: '{condition}'}}]}}");
    assert_eq!(summary(&file("spent > budget_amount * 0.8")), ["alert a budget 80"]);
    assert_eq!(summary(&file("daily_spend>avg_daily_spend*1.25")), ["alert a average_spike 125"]);
    for wrong in [
        "",
        "spent < budget_amount",
        "spent > budget_amount * x",
        "spent > budget_amount * 0",
        "spent > budget_amount * 1.001",
    ] {
        assert!(faults(&file(wrong)).contains("the condition must be"), "{wrong}");
    }
    assert!(faults(&FILE.replace("type: metric", "typ: metric")).starts_with("f.yaml:7:13: \"typ\""));
}

#[test]
fn apptio_and_cloudhealth_become_schedules() {
    let file = |more: &str, bucket: &str| {
        format!(
            "integrations:\n  finops:\n    - cloudhealth: {{type: api, endpoint: 'https://api.example'{bucket}{more}}}\n    \
             - apptio: {{type: csv_export, schedule: daily, s3_bucket: exports{more}}}"
        )
    };
    assert_eq!(
        summary(&file("", "")),
        [
            "schedule cloudhealth false daily month_to_date cost_export focus",
            "sink apptio-focus s3 false s3://exports reports",
            "schedule apptio false daily month_to_date cost_export focus 1.1 cloudability apptio-focus",
            "sink apptio s3 false s3://exports costs",
        ]
    );
    let complete = file(", node_identity: true, run_as: finops", ", s3_bucket: imports");
    assert_eq!(
        summary(&complete),
        [
            "sink cloudhealth s3 true s3://imports reports",
            "schedule cloudhealth true daily month_to_date cost_export focus cloudhealth finops",
            "sink apptio-focus s3 true s3://exports reports",
            "schedule apptio true daily month_to_date cost_export focus 1.1 cloudability apptio-focus finops",
            "sink apptio s3 true s3://exports costs",
        ]
    );
}
