//! FOCUS rows. The node's extended tests also pass them to the FinOps Foundation's validator.

use std::collections::BTreeMap;

use jiff::tz::TimeZone;
use only1mcp_proto::admin as pb;
use only1mcp_reports::{ExportFormat, ExportWriter, FocusVersion, Period};

use crate::calendar::ms;

fn call(time: &str, lines: &[(&str, u64, &str, &str)]) -> pb::CostRecord {
    let lines = lines.iter().map(|(meter, units, cost, price)| pb::CostLine {
        meter: (*meter).into(),
        units: *units,
        cost: (*cost).into(),
        price: (*price).into(),
        ..Default::default()
    });
    pb::CostRecord {
        tenant: "acme".into(),
        at_ms: ms(time),
        kind: "call".into(),
        principal: "ann".into(),
        upstream: "llm".into(),
        tool: "llm__ask".into(),
        cost: "0".into(),
        lines: lines.collect(),
        ..Default::default()
    }
}

fn export(version: FocusVersion, records: &[pb::CostRecord]) -> String {
    let period = Period { from_ms: ms("2026-11-03T10:00Z"), to_ms: ms("2027-01-01T00:00Z") };
    let zone = TimeZone::get("Europe/Berlin").unwrap();
    let (mut writer, mut out) = (ExportWriter::new(ExportFormat::Focus(version), &zone, period), Vec::new());
    writer.header(&mut out).unwrap();
    records.iter().for_each(|record| writer.record(&mut out, record).unwrap());
    writer.finish(&mut out).unwrap();
    String::from_utf8(out).unwrap()
}

/// Returns some columns of each row. No value may contain a comma.
fn columns(csv: &str, names: &[&str]) -> Vec<String> {
    let header: Vec<&str> = csv.lines().next().unwrap().split(',').collect();
    let rows = csv.lines().skip(1).map(|line| {
        let row: BTreeMap<&str, &str> = header.iter().copied().zip(line.split(',')).collect();
        names.iter().map(|name| row[name]).collect::<Vec<_>>().join("|")
    });
    rows.collect()
}

#[test]
fn calls_are_summed_by_local_day_and_meter() {
    let lines =
        [("output", 10, "0.000000000001", "p"), ("reasoning", 0, "0", "p"), ("second", 1_500, "0", "")];
    let records =
        ["2026-11-03T10:00Z", "2026-11-03T22:59Z", "2026-11-03T23:00Z"].map(|time| call(time, &lines));
    let csv = export(FocusVersion::V1_2, &records);
    let names = [
        "ChargePeriodStart",
        "ChargePeriodEnd",
        "BilledCost",
        "PricingQuantity",
        "PricingUnit",
        "x_Unpriced",
    ];
    assert_eq!(
        columns(&csv, &names),
        [
            "2026-11-03T10:00:00Z|2026-11-03T23:00:00Z|0.000000000002|20.0|Tokens|false",
            "2026-11-03T10:00:00Z|2026-11-03T23:00:00Z|0.0|3.000|Seconds|true",
            "2026-11-03T23:00:00Z|2026-11-04T23:00:00Z|0.000000000001|10.0|Tokens|false",
            "2026-11-03T23:00:00Z|2026-11-04T23:00:00Z|0.0|1.500|Seconds|true",
        ]
    );
    assert_eq!(
        columns(&csv, &["BillingPeriodStart", "BillingPeriodEnd"])[0],
        "2026-10-31T23:00:00Z|2026-11-30T23:00:00Z"
    );
    assert!(!csv.contains("ann") && csv.contains("llm__ask second (unpriced)"), "{csv}");
    assert!(
        csv.contains("ServiceSubcategory")
            && !export(FocusVersion::V1_0, &records).contains("ServiceSubcategory")
    );
}

#[test]
fn refunds_and_amounts_without_a_call_keep_their_cost() {
    let other = |kind: &str, cost: &str, corrects: &str| pb::CostRecord {
        at_ms: ms("2026-12-02T00:00Z"),
        kind: kind.into(),
        cost: cost.into(),
        corrects: if corrects.is_empty() { String::new() } else { format!("{}-7", ms(corrects)) },
        ..Default::default()
    };
    let records = [
        other("correction", "-1", "2026-12-01T00:00Z"),
        other("correction", "-0.5", "2026-11-30T22:00Z"),
        other("node_removed", "3", ""),
        pb::CostRecord {
            correction: "reprice".into(),
            basis: "reported".into(),
            ..other("correction", "2", "2026-12-01T00:00Z")
        },
        pb::CostRecord {
            correction: "restore".into(),
            basis: "reported".into(),
            ..other("correction", "4", "2026-12-01T00:00Z")
        },
        pb::CostRecord { correction: "opening_balance".into(), ..other("correction", "0", "") },
    ];
    assert_eq!(
        columns(
            &export(FocusVersion::V1_2, &records),
            &["ChargeCategory", "ChargeClass", "BilledCost", "PricingQuantity", "x_CostBasis"]
        ),
        ["Usage||-1.0|0.0|", "Usage|Correction|-0.5|0.0|", "Adjustment||6.0||reported", "Adjustment||3.0||"]
    );
}

#[test]
fn text_never_becomes_a_formula() {
    let record =
        pb::CostRecord { cost_center: "=1+1".into(), model: "@x".into(), ..call("2026-11-04T00:00Z", &[]) };
    let csv = export(FocusVersion::V1_2, &[record]);
    assert_eq!(columns(&csv, &["x_CostCenter", "x_Model"]), ["'=1+1|'@x"]);
    assert!(csv.contains(r#","{""only1mcp/cost_center"":""=1+1""}","#), "{csv}");
}

#[test]
fn billing_account_has_its_own_column() {
    let record = pb::CostRecord { billing_account: "BA-7731".into(), ..call("2026-11-04T00:00Z", &[]) };
    let csv = export(FocusVersion::V1_0, &[record]);
    assert_eq!(columns(&csv, &["BillingAccountId", "x_BillingAccount"]), ["acme|BA-7731"]);
}

#[test]
fn teams_have_their_own_rows() {
    let records = ["search", "ads", "search"].map(|team| pb::CostRecord {
        team: team.into(),
        ..call("2026-11-04T00:00Z", &[("call", 1, "1", "p")])
    });
    assert_eq!(
        columns(&export(FocusVersion::V1_2, &records), &["BilledCost", "Tags"]),
        [r#"1.0|"{""only1mcp/team"":""ads""}""#, r#"2.0|"{""only1mcp/team"":""search""}""#]
    );
}
