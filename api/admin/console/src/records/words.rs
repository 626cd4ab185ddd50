//! Labels from the names of fields, and hints from their comments in the API.

use maud::Markup;

use crate::text::{capitalized, with_code};

/// Words and values with a spelling of their own.
const SPELLINGS: &[&str] = &[
    "ID",
    "URL",
    "MFA",
    "IP",
    "OAuth",
    "OAuth2",
    "OIDC",
    "OpenAPI",
    "JWT",
    "SCIM",
    "SAML",
    "LDAP",
    "DN",
    "KMS",
    "OCSF",
    "USD",
    "CPU",
    "MiB",
    "Mbps",
    "HTTP",
    "HTTPS",
    "IdP",
    "SQL",
    "SMS",
    "TOTP",
    "WebAuthn",
    "OTLP",
    "S3",
    "PagerDuty",
    "ServiceNow",
    "GitHub",
    "FOCUS",
    "JWKS",
    "API",
    "Splunk",
    "Datadog",
    "Jira",
];

/// Fields whose names do not explain themselves.
const LABELS: &[(&str, &str)] = &[
    ("args", "Arguments"),
    ("askers", "Who may ask"),
    ("at", "Time of day"),
    ("by", "Group by"),
    ("calls", "Conditions on calls"),
    ("colour", "Color"),
    ("env", "Environment variables"),
    ("for_max", "Maximum duration"),
    ("form", "Format"),
    ("gather", "Batch interval"),
    ("http", "Remote MCP server over HTTP"),
    ("idle", "Idle timeout"),
    ("administrator_idle", "Idle timeout of administrators"),
    ("approval", "Approval validity"),
    ("approves", "Standing approval"),
    ("max", "Maximum"),
    ("min", "Minimum"),
    ("not", "Negate"),
    ("observe", "Observe only"),
    ("openapi", "OpenAPI document"),
    ("per", "Separately per"),
    ("personal", "Personal data"),
    ("session", "Session length"),
    ("soft", "Soft limit"),
    ("stdio", "Local process (stdio)"),
    ("tier_from", "Volume threshold"),
    ("tls", "TLS"),
    ("to", "Recipients"),
    ("warm", "Start in advance"),
    ("when", "Only for matching calls"),
    ("zone", "Time zone"),
];

/// A sentence with one of these is for users of the API only.
const API_NOTES: &[&str] = &[
    "Feature level",
    "Pico-USD",
    "Never shown",
    "In a request",
    "That, or none",
    "Absent: the stored one",
    "Only in Records",
];

/// How comments name a field that is not set.
const UNSET: [(&str, &str); 5] = [
    (" Empty: nowhere.", ""),
    (" Absent:", " Empty:"),
    (" 0:", " Empty:"),
    (" 0 for no", " Empty: no"),
    ("; Empty:", "; empty:"),
];

/// Returns the label of a field: `max_requests_per_hour` becomes `Maximum requests per hour`.
pub(super) fn label(name: &str) -> String {
    if let Some((_, label)) = LABELS.iter().find(|(known, _)| *known == name) {
        return (*label).to_owned();
    }
    let maximum =
        name.strip_suffix("_max").or(name.strip_prefix("max_")).map(|rest| format!("maximum_{rest}"));
    let minimum = || name.strip_suffix("_min").map(|rest| format!("minimum_{rest}"));
    choice(&maximum.or_else(minimum).unwrap_or_else(|| name.to_owned()))
}

/// Returns the text of an enum's value.
pub(super) fn choice(value: &str) -> String {
    let spelled =
        |word| SPELLINGS.iter().copied().find(|known| known.eq_ignore_ascii_case(word)).unwrap_or(word);
    capitalized(&value.split('_').map(spelled).collect::<Vec<_>>().join(" "))
}

/// Returns what a link to a kind's designed page offers.
pub(super) fn page_link(path: &str) -> String {
    let text = match path {
        "approvals" => "Approval status",
        "budgets" => "Usage and forecast",
        "compliance/incidents" => "Deadline and report",
        "dashboards" => "Charts",
        "groups" => "Members",
        "keys" => "Manage keys",
        "people" => "Roles and keys",
        "roles" => "Members and permissions",
        "sinks" => "Delivery status",
        "upstreams" => "Health and tools",
        _ => return label(path),
    };
    text.to_owned()
}

/// Returns a comment as a hint.
pub(super) fn hint(comment: &str) -> Markup {
    let sentences =
        comment.split_inclusive(". ").filter(|text| !API_NOTES.iter().any(|note| text.contains(note)));
    let text = format!(" {}", crate::advice::plain(&sentences.collect::<String>()));
    with_code(&capitalized(UNSET.iter().fold(text, |text, (from, to)| text.replace(from, to)).trim()))
}

/// Whether a problem is worded to follow the name of its field.
pub(super) fn lacks_subject(problem: &str) -> bool {
    let verbs = "allows are belongs cannot contains does ends has is lacks may means must names needs repeats takes would";
    verbs.split(' ').any(|verb| problem.split(' ').next() == Some(verb))
}

/// Turns a problem into a sentence that stands at its field.
pub(crate) fn problem_sentence(problem: &str) -> String {
    let problem = &crate::advice::plain(problem);
    let subject = if problem.starts_with("are ") { "These values" } else { "This field" };
    let sentence = if lacks_subject(problem) { format!("{subject} {problem}") } else { capitalized(problem) };
    if sentence.ends_with(['.', '?']) { sentence } else { sentence + "." }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_comments_become_labels_and_hints() {
        assert_eq!(label("client_id"), "Client ID");
        assert_eq!(label("concurrency_max"), "Maximum concurrency");
        assert_eq!(label("mfa_required"), "MFA required");
        let text = |comment| hint(comment).into_string();
        assert_eq!(text("Each call needs approval. Feature level 37."), "Each call needs approval.");
        assert_eq!(text("In flight; 0: 64."), "In flight; empty: 64.");
        assert_eq!(text("Absent: `<a>`."), "Empty: <code>&lt;a&gt;</code>.");
    }
}
