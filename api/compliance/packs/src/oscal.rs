//! The mapping as an OSCAL component definition, and the period as assessment results. The results have observations and
//! hashed evidence but no findings, which only an auditor makes. Source: NIST OSCAL 1.2.1, JSON format reference.

use only1mcp_controls::{Check, NOTICE};
use only1mcp_domain::model::CheckStatus;
use only1mcp_files::values::time_text;
use only1mcp_text::time::utc_text;
use serde_json::{Value, json};

use crate::collect::REPORT_ROWS_MAX;
use crate::contents::{Contents, lapse_text, status_text, times_text};
use crate::manifest::{Manifest, sha256};

const OSCAL_VERSION: &str = "1.2.1";

pub(crate) fn component_definition(contents: &Contents) -> Value {
    let (manifest, name) = (&contents.manifest, contents.framework_name());
    let requirement = |control: &only1mcp_proto::admin::ControlStatus| {
        let checks: Vec<&str> = control.checks.iter().map(|id| contents.check_title(id)).collect();
        let checks = if checks.is_empty() { "none".to_owned() } else { checks.join("; ") };
        let description = format!(
            "{} {}\n\nChecks in the gateway: {checks}.\n\n{}",
            control.id, control.title, control.evidence
        );
        json!({
            "uuid": uuid(manifest, "requirement", &control.id),
            "control-id": control_id(&manifest.framework, &control.id),
            "description": description.trim_end(),
        })
    };
    let supported = contents
        .status
        .controls
        .iter()
        .filter(|control| control.status != "outside" || !control.evidence.is_empty());
    let requirements: Vec<Value> = supported.map(requirement).collect();
    let catalog = uuid(manifest, "resource", "catalog");
    let implementation = (!requirements.is_empty()).then(|| {
        json!({
            "uuid": uuid(manifest, "implementation", name),
            "source": format!("#{catalog}"),
            "description": NOTICE,
            "implemented-requirements": requirements,
        })
    });
    without_empty_lists(json!({"component-definition": {
        "uuid": uuid(manifest, "document", "component-definition"),
        "metadata": metadata(manifest, &format!("Only1MCP and {name}")),
        "components": [{
            "uuid": uuid(manifest, "component", "gateway"),
            "type": "software",
            "title": "Only1MCP",
            "description": "A gateway that authorizes and records the calls of MCP clients to MCP servers.",
            "control-implementations": Vec::from_iter(implementation),
        }],
        "back-matter": {"resources": [{"uuid": catalog, "title": name}]},
    }}))
}

pub(crate) fn assessment_results(contents: &Contents) -> Value {
    let (manifest, name) = (&contents.manifest, contents.framework_name());
    let controls = contents
        .status
        .controls
        .iter()
        .map(|control| json!({"control-id": control_id(&manifest.framework, &control.id)}));
    let controls: Vec<Value> = controls.collect();
    let selection =
        if controls.is_empty() { json!({"include-all": {}}) } else { json!({"include-controls": controls}) };
    let plan = uuid(manifest, "resource", "plan");
    let mut resources = vec![json!({
        "uuid": plan,
        "title": "Continuous checks by the gateway",
        "description": "There is no assessment plan. The gateway checks its own configuration and audit trail.",
    })];
    resources.extend(manifest.files.iter().map(|file| {
        let link = json!({"href": file.name, "media-type": "text/csv", "hashes": [{"algorithm": "SHA-256", "value": file.sha256}]});
        json!({"uuid": uuid(manifest, "file", &file.name), "title": file.name, "rlinks": [link]})
    }));
    let gaps: Vec<String> = manifest.gaps.iter().map(|gap| format!("- {}", gap.description)).collect();
    without_empty_lists(json!({"assessment-results": {
        "uuid": uuid(manifest, "document", "assessment-results"),
        "metadata": metadata(manifest, &format!("{name} evidence of tenant {}", manifest.tenant)),
        "import-ap": {"href": format!("#{plan}")},
        "results": [{
            "uuid": uuid(manifest, "result", &manifest.period),
            "title": manifest.period,
            "description": NOTICE,
            "start": time_text(manifest.from_ms),
            "end": time_text(manifest.until_ms()),
            "reviewed-controls": {"control-selections": [selection]},
            "observations": observations(contents),
            "remarks": format!("Known gaps:\n\n{}", gaps.join("\n")),
        }],
        "back-matter": {"resources": resources},
    }}))
}

/// One for each check, and one for each table.
fn observations(contents: &Contents) -> Vec<Value> {
    let manifest = &contents.manifest;
    let observation = |id: &str, title: &str, method: &str, description: String, files: &[String]| {
        let evidence = files
            .iter()
            .map(|name| json!({"href": format!("#{}", uuid(manifest, "file", name)), "description": name}));
        json!({
            "uuid": uuid(manifest, method, id),
            "title": title.replace(['\n', '\r'], " "),
            "description": description,
            "methods": [method],
            "relevant-evidence": Vec::from_iter(evidence),
            "collected": time_text(manifest.created_ms),
        })
    };
    let history = manifest.tables.iter().find(|table| table.name == "events-controls");
    let history = history.map(|table| table.files.as_slice()).unwrap_or_default();
    let mut all = Vec::new();
    for check in &contents.status.checks {
        let mut lines = vec![format!(
            "{} at {}. {}",
            status_text(&check.status),
            utc_text(manifest.created_ms),
            check.finding
        )];
        lines.push(
            match times_text(&contents.summary.timeline.times_with(&check.id, Some(CheckStatus::Met))) {
                Some(times) => format!("In the period, recorded as met {times}."),
                None => "In the period, never recorded as met.".to_owned(),
            },
        );
        lines.extend(
            Check::parse(&check.id).map(|one| format!("Not covered: {}", one.definition().not_covered)),
        );
        let lapses = contents.summary.timeline.lapses.iter().filter(|lapse| lapse.check == check.id);
        lines.extend(
            lapses
                .take(REPORT_ROWS_MAX)
                .map(|lapse| format!("Not met from {}. {}", lapse_text(lapse), lapse.finding)),
        );
        all.push(observation(&check.id, &check.title, "TEST", lines.join("\n\n"), history));
    }
    for table in &manifest.tables {
        all.push(observation(
            &table.name,
            &table.title,
            "EXAMINE",
            format!("Rows: {}.", table.rows),
            &table.files,
        ));
    }
    all
}

fn metadata(manifest: &Manifest, title: &str) -> Value {
    json!({
        "title": title,
        "last-modified": time_text(manifest.created_ms),
        "version": manifest.period,
        "oscal-version": OSCAL_VERSION,
    })
}

/// Returns a UUID in the form of version 4 that differs between packs.
fn uuid(manifest: &Manifest, kind: &str, name: &str) -> String {
    let Manifest { checkpoint, tenant, framework, period, created_ms, .. } = manifest;
    let hash = sha256(
        format!("{checkpoint}\n{tenant}\n{framework}\n{period}\n{created_ms}\n{kind}\n{name}").as_bytes(),
    );
    let [a, b, c, d, e] =
        [0..8, 8..12, 12..15, 15..18, 18..30].map(|range| hash.get(range).unwrap_or_default());
    format!("{a}-{b}-4{c}-8{d}-{e}")
}

/// Returns a token, as `hipaa-164.312.b`. It must begin with a letter or `_`, and cannot have spaces or parentheses.
fn control_id(framework: &str, id: &str) -> String {
    let text = format!("{framework}-{id}").to_ascii_lowercase();
    let parts: Vec<&str> = text
        .split(|c: char| !c.is_ascii_alphanumeric() && c != '-')
        .filter(|part| !part.is_empty())
        .collect();
    let prefix = if text.starts_with(|c: char| c.is_ascii_alphabetic()) { "" } else { "_" };
    format!("{prefix}{}", parts.join("."))
}

/// OSCAL forbids empty lists.
fn without_empty_lists(value: Value) -> Value {
    match value {
        Value::Array(items) => Value::Array(items.into_iter().map(without_empty_lists).collect()),
        Value::Object(members) => {
            let kept =
                members.into_iter().filter(|(_, member)| !member.as_array().is_some_and(Vec::is_empty));
            Value::Object(kept.map(|(name, member)| (name, without_empty_lists(member))).collect())
        }
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_ids_are_tokens() {
        assert_eq!(control_id("hipaa", "164.308(a)(1)(ii)(D)"), "hipaa-164.308.a.1.ii.d");
        assert_eq!(control_id("eu-ai-act", "Article 12"), "eu-ai-act-article.12");
        assert_eq!(control_id("27017", "5.15"), "_27017-5.15");
    }
}
