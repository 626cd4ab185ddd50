//! Reports content that inspection rules and masks could not check, and schemas that they cannot.

use only1mcp_inspection::Cause;

use super::findings::Findings;
use super::metrics::Metrics;

const AGE: &str = "tenant_not_checked_age_seconds";
const SCHEMAS: &str = "tenant_unchecked_schemas";
const CHECKERS: &str = "tenant_checker_unsupported";
pub(super) const METRICS: [&str; 3] = [AGE, SCHEMAS, CHECKERS];
const RECENT_SECONDS: f64 = 3_600.0;

pub(super) fn check(metrics: &Metrics, found: &mut Findings) {
    for sample in metrics.samples(AGE).filter(|sample| sample.value <= RECENT_SECONDS) {
        let (tenant, name) = (sample.label("tenant"), sample.label("cause"));
        let (cause, is_observed) = (Cause::parse(name), sample.label("action") == "observe");
        // Another rule may have refused the same call.
        let effect = if is_observed { "was noted by a rule that did not block it" } else { "was held back" };
        let detail = format!("in the last hour, content that was not checked {effect}: {name}");
        // Every restart causes this until a client lists the tools.
        if is_observed && cause == Some(Cause::ToolNotListed) {
            found.note(tenant, detail);
            continue;
        }
        let fix = cause.map(|cause| format!("{}; ", cause.advice())).unwrap_or_default();
        let advice = format!("{fix}`ctl inspection findings --kind not_checked` lists the calls");
        found.soon("ContentNotChecked", tenant, detail, &advice);
    }
    for sample in metrics.samples(CHECKERS) {
        let (checker, missing) = (sample.label("checker"), sample.label("missing").replace('+', ", "));
        let detail = format!("the analyzer of checker {checker} lacks {missing}");
        let advice = "add it to Presidio, or correct the checker's `entities` or `language`";
        found.soon("ContentNotChecked", sample.label("tenant"), detail, advice);
    }
    for sample in metrics.samples(SCHEMAS) {
        let detail = format!("schemas of tools that are not checked in full: {}", sample.value);
        found.soon("ContentNotChecked", sample.label("tenant"), detail, "`ctl policy lint` names the tools");
    }
}

#[cfg(test)]
mod tests {
    use super::super::findings::Verdict;
    use super::*;

    #[test]
    fn observed_content_is_not_said_to_have_passed() {
        let text = format!(r#"only1mcp_{AGE}{{tenant="acme",action="observe",cause="tool_not_listed"}} 1"#);
        let mut found = Findings::new(String::new());
        check(&Metrics(text), &mut found);
        let notes = &found.notes()[0].detail;
        assert!(notes.contains("was noted by a rule") && !notes.contains("passed"), "{notes}");
    }

    #[test]
    fn recent_findings_and_unchecked_schemas_are_warnings() {
        for (metric, action, cause, value, warnings_and_notes) in [
            (AGE, "observe", "schema_pattern", 3_600, (1, 0)),
            (AGE, "observe", "schema_pattern", 3_601, (0, 0)),
            (AGE, "observe", "tool_not_listed", 1, (0, 1)),
            (AGE, "refuse", "tool_not_listed", 1, (1, 0)),
            (AGE, "refuse", "of_a_newer_node", 1, (1, 0)),
            (CHECKERS, "", "", 1, (1, 0)),
            (SCHEMAS, "", "", 2, (1, 0)),
        ] {
            let text =
                format!(r#"only1mcp_{metric}{{tenant="acme",action="{action}",cause="{cause}"}} {value}"#);
            let mut found = Findings::new(String::new());
            check(&Metrics(text.clone()), &mut found);
            assert_eq!((found.count(Verdict::Soon), found.notes().len()), warnings_and_notes, "{text}");
        }
    }
}
