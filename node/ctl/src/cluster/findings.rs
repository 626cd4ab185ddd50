//! The findings that `doctor` prints for a running cluster, as text or as structured output.

use only1mcp_client::doctor::{Finding, Findings, Verdict};
use serde_json::{Value, json};

use crate::output::printable;

/// Keeps the page short: lines of one problem, and names in one line. JSON has all.
const SHOWN_MAX: usize = 5;
const RUNBOOKS: &str = "deploy/manual/operations/runbooks.md";

pub(super) fn exit_code(found: &Findings) -> u8 {
    match (found.count(Verdict::Wrong), found.count(Verdict::Unknown)) {
        (0, 0) => 0,
        (0, _) => 2,
        _ => 1,
    }
}

pub(super) fn in_words(found: &Findings) -> String {
    let mut lines = vec![found.heading.clone()];
    let more = |count: usize| (count > SHOWN_MAX).then(|| format!("and {} more", count - SHOWN_MAX));
    for ((verdict, problem), all) in found.in_order() {
        let verdict = match verdict {
            Verdict::Wrong => "WRONG",
            Verdict::Soon => "soon",
            Verdict::Unknown => "unknown",
        };
        for Finding { subjects, detail, advice } in all.iter().take(SHOWN_MAX) {
            let named: Vec<_> =
                subjects.iter().take(SHOWN_MAX).cloned().chain(more(subjects.len())).collect();
            lines.push(format!("{verdict:<8} {}: {detail} ({problem})", named.join(", ")));
            lines.push(format!("{:<8} -> {advice}", ""));
        }
        lines.extend(
            more(all.len()).map(|more| format!("{verdict:<8} {more}: see --output json ({problem})")),
        );
    }
    for note in found.notes() {
        lines.push(format!("{:<8} {}: {}", "note", note.subjects.join(", "), note.detail));
    }
    lines.push(match [Verdict::Wrong, Verdict::Soon, Verdict::Unknown].map(|verdict| found.count(verdict)) {
        [0, 0, 0] => "No current or upcoming problems found.".to_owned(),
        [wrong, soon, unknown] => {
            format!("{wrong} wrong, {soon} upcoming, {unknown} not examined. Look up each name in {RUNBOOKS}")
        }
    });
    printable(&lines.join("\n"))
}

pub(super) fn as_json(found: &Findings) -> Value {
    let findings = found.in_order().flat_map(|((verdict, problem), all)| {
        all.iter().map(move |one| {
            json!({
                "verdict": verdict, "problem": problem, "subjects": one.subjects, "detail": one.detail,
                "advice": one.advice, "runbook": format!("{RUNBOOKS}#{}", problem.to_lowercase()),
            })
        })
    });
    json!({
        "summary": found.heading, "sound": exit_code(found) == 0, "findings": findings.collect::<Value>(),
        "notes": found.notes(),
    })
}

#[cfg(test)]
mod tests {
    use only1mcp_proto::admin as pb;
    use only1mcp_proto::model::CapacityUsage;

    use super::*;

    #[test]
    fn doctor_names_limits_of_tenants_and_nodes_without_failing() {
        let usage = |bound: &str, tenant: &str, warning| CapacityUsage {
            bound: bound.into(),
            tenant: tenant.into(),
            summary: format!("{bound} is high"),
            warning,
            ..Default::default()
        };
        let node = pb::MemberStatus {
            name: "n1".into(),
            capacity: vec![usage("disk_bytes", "", true)],
            ..Default::default()
        };
        let capacity =
            vec![usage("max_users", "acme", true), usage("nodes", "", true), usage("persons", "acme", false)];
        let mut found = Findings::new(String::new());
        let status = pb::StatusResponse { members: vec![node], capacity, ..Default::default() };
        only1mcp_client::doctor::check_capacity(&status, &mut found);
        let text = in_words(&found);
        for expected in [
            "n1: disk_bytes is high (DiskFills)",
            "acme: max_users is high (LimitNear)",
            "cluster: nodes is high (LimitNear)",
        ] {
            assert!(text.contains(expected), "{text}");
        }
        assert!(!text.contains("persons") && exit_code(&found) == 0, "{text}");
    }
}
