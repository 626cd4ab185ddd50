//! What a pack says about times in which a control was not checked.

use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::model::CheckResult;
use only1mcp_packs::{Batch, Collector, Contents, Manifest};
use only1mcp_proto::admin as pb;
use only1mcp_text::time::utc_text;

use crate::samples::{chain, event};

#[test]
fn time_without_a_result_is_a_gap_and_not_zero_lapses() {
    let result = |at_ms, action, check, details: [(&str, &str); 2]| AuditEvent {
        details: details.map(|(name, value)| (name.into(), value.into())).into(),
        ..event(at_ms, "acme", EventKind::ComplianceCheck, action, ("check", check))
    };
    let events = chain(&[
        result(
            60_000,
            CheckResult::SUMMARY_ACTION,
            "all",
            [("previous_at_ms", "1"), ("previous_statuses", "backups=met")],
        ),
        result(120_000, CheckResult::CHANGE_ACTION, "drift", [("previous", "none"), ("status", "met")]),
    ]);
    let mut manifest = Manifest {
        tenant: "acme".into(),
        framework: "soc2".into(),
        from_ms: 60_000,
        to_ms: 180_000,
        created_ms: 180_000,
        first_index: 1,
        last_index: 2,
        ..Manifest::default()
    };
    let mut collector = Collector::new(&manifest);
    collector.push(Batch::of(&manifest, &events, |_| None));
    let (summary, _) = collector.finish(&mut manifest);
    let [start, middle, end] = [60_000, 120_000, 180_000].map(utc_text);
    let gap = |title: &str| manifest.gaps.iter().find(|gap| gap.description.contains(title));
    assert!(gap("drift").unwrap().description.ends_with(&format!("no result from {start} to {middle}.")));
    assert_eq!(gap("Backups"), None);

    let control = |id: &str| pb::ControlStatus { id: id.into(), status: "met".into(), ..Default::default() };
    let status = pb::GetControlStatusResponse {
        controls: ["CC7.5", "CC7.1", "CC7.2"].map(control).into(),
        checks: vec![pb::ControlCheck { id: "drift".into(), status: "met".into(), ..Default::default() }],
        ..Default::default()
    };
    let files = Contents { manifest, frameworks: Vec::new(), status, summary }.files().unwrap();
    let text =
        |name: &str| String::from_utf8_lossy(&files.iter().find(|file| file.name == name).unwrap().content);
    let html = text("report.html");
    for (id, lapses) in [("CC7.5", ">0<"), ("CC7.1", ">0, partly checked<"), ("CC7.2", ">Not checked<")] {
        let row = html.split("</tr>").find(|row| row.contains(id)).unwrap();
        assert!(row.contains(lapses), "{row}");
    }
    assert!(
        text("oscal-assessment-results.json").contains(&format!("recorded as met from {middle} to {end}."))
    );
}
