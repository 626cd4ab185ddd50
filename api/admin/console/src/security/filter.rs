//! The filters of the audit trail, from the URL to the RPC and back into the form.

use maud::{Markup, html};
use only1mcp_design::{Field, tabs};
use only1mcp_domain::audit::{EventKind, FieldFilter, QUERY_FIELDS, Severity};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::secret::without_secret;
use only1mcp_proto::admin as pb;

use super::{keys, period, person};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::Params;

/// The parameters that select events by their content, apart from `principal`.
const CONTENT: [&str; 10] =
    ["item", "agent", "outcome", "show", "q", "key", "kind", "reason", "severity", "where"];
const PERIOD: [&str; 3] = ["since", "from", "to"];
/// Those below "More filters".
const ADVANCED: [&str; 8] = ["from", "to", "agent", "key", "kind", "reason", "severity", "where"];

/// The value in the URL, its label, and the outcome of the RPC.
const OUTCOMES: [(&str, &str, &str); 5] = [
    ("", "Any", ""),
    ("allowed", "Allowed or done", "success"),
    ("refused", "Refused", "denied"),
    ("failed", "Failed", "failure"),
    ("unknown", "Unknown", "unknown"),
];

/// A successful result repeats its call, and every visit to the log is an event.
const NO_SUCCESSFUL_RESULTS: (&str, &str) = ("reason", "!success");
const NO_READS: (&str, &str) = ("action", "!audit.query|audit.verify|audit.watch|cost.report");

type Conditions = &'static [(&'static str, &'static str)];

/// The values of `show`, their labels, and their conditions on fields.
const CATEGORIES: [(&str, &str, Conditions); 8] = [
    ("", "Activity", &[NO_SUCCESSFUL_RESULTS, NO_READS]),
    (
        "calls",
        "Calls",
        &[
            NO_SUCCESSFUL_RESULTS,
            ("action", "tools/call|prompts/get|resources/read|models/call|call.complete"),
        ],
    ),
    ("access", "Access changes", &[("kind", "PermissionChanged|Role*")]),
    (
        "changes",
        "All changes",
        &[(
            "kind",
            "PermissionChanged|Role*|Server*|ConfigurationChange|DataModification|DataDeletion|DataImport",
        )],
    ),
    ("logins", "Logins and sessions", &[("kind", "Login*|LogoutUser|SessionExpired|Mfa*")]),
    ("alerts", "Alerts", &[("kind", "SecurityAlert|PolicyViolation|AnomalyDetected")]),
    (
        "reads",
        "Reads and exports",
        &[("action", "audit.*|cost.report|cost.export|schedule.request|schedule.run")],
    ),
    ("all", "Every event", &[]),
];

/// Returns the filter of the URL, without a period. `principal` is an id.
pub(super) async fn parse(ctx: &Context, principal: &str) -> Result<pb::AuditFilter, ConsoleError> {
    let mut filter = of_query(&ctx.query)?;
    let (key, mut principal) = (without_secret(ctx.query.get("key")), principal.to_owned());
    if !key.is_empty() {
        filter.fields.insert("via".to_owned(), format!("key:{key}"));
        // The trail has an index of actors, but none of keys.
        if principal.is_empty()
            && let Some(owner) = keys::get(ctx, key).await.and_then(|record| record.key)
        {
            principal = owner.principal;
        }
    }
    Ok(pb::AuditFilter { tenant: ctx.tenant.clone(), principal, ..filter })
}

fn of_query(query: &Params) -> Result<pb::AuditFilter, ConsoleError> {
    let unknown = |name: &str| {
        ConsoleError::Invalid(format!(
            "{:?} is not a value of {name}. Choose one from the list.",
            query.get(name)
        ))
    };
    let outcome = OUTCOMES.iter().find(|(value, ..)| *value == query.get("outcome"));
    let category = CATEGORIES.iter().find(|(value, ..)| *value == query.get("show"));
    let (_, _, outcome) = outcome.ok_or_else(|| unknown("outcome"))?;
    let (show, _, conditions) = category.ok_or_else(|| unknown("show"))?;
    let mut fields = if show.is_empty() && !hides_routine(query) { Vec::new() } else { conditions.to_vec() };
    let named = ["agent", "reason", "severity"].map(|name| (name, query.get(name)));
    fields.extend(named.into_iter().filter(|(_, value)| !value.is_empty()));
    for condition in query.get("where").split(';').map(str::trim).filter(|condition| !condition.is_empty()) {
        let (field, pattern) = condition.split_once('=').ok_or_else(|| {
            ConsoleError::Invalid(
                "Write each condition as FIELD=PATTERN, such as details.upstream=github.".to_owned(),
            )
        })?;
        fields.push((field.trim(), pattern.trim()));
    }
    let fields = fields.into_iter().map(|(field, pattern)| (field.to_owned(), pattern.to_owned())).collect();
    FieldFilter::parse(&fields, &QUERY_FIELDS)
        .map_err(|problem| ConsoleError::Invalid(format!("The filter {problem}")))?;
    Ok(pb::AuditFilter {
        kind: query.get("kind").to_owned(),
        outcome: (*outcome).to_owned(),
        item: query.get("item").to_owned(),
        text: query.get("q").to_owned(),
        fields,
        join_calls: true,
        ..Default::default()
    })
}

/// Whether the default view applies, which leaves out successful results and reads of the log.
pub(super) fn hides_routine(query: &Params) -> bool {
    ["show", "kind", "where"].iter().all(|name| query.get(name).is_empty())
}

pub(super) fn is_set(query: &Params) -> bool {
    CONTENT.iter().chain(&PERIOD).chain(&["principal"]).any(|name| !query.get(name).is_empty())
}

/// Returns the parameters that give another page the same filter.
pub(super) fn parameters<'a>(
    query: &'a Params,
    principal: &'a str,
    with_period: bool,
) -> Vec<(&'a str, &'a str)> {
    let names = CONTENT.into_iter().chain(PERIOD.into_iter().filter(|_| with_period));
    let value = |name: &str| if name == "key" { without_secret(query.get(name)) } else { query.get(name) };
    names.map(|name| (name, value(name))).chain([("principal", principal)]).collect()
}

/// The head that the views of the audit trail share.
pub(super) fn page(ctx: &Context) -> Page {
    let query = parameters(&ctx.query, ctx.query.get("principal"), false);
    let views = [
        ("Search", "audit", query.as_slice()),
        ("Live tail", "audit/live", query.as_slice()),
        ("Integrity", "audit/chain", &[][..]),
    ];
    let views = views
        .into_iter()
        .filter_map(|(text, path, query)| Some((text, ctx.link(path, query)?, ctx.path == path)));
    Page::new("Audit trail")
        .description(
            "Every call, refusal, login and change, in a signed hash chain that anyone can verify offline.",
        )
        .add(tabs("Views of the audit trail", views))
}

pub(super) fn form(ctx: &Context, with_period: bool) -> Markup {
    let query = &ctx.query;
    let text = |name: &str, label: &str| Field::text(name, label).value(query.get(name));
    let select = |name: &str, label: &str, options: Vec<(&str, &str)>| {
        Field::select(name, label, options).value(query.get(name))
    };
    let any_of = |names: Vec<&'static str>| -> Vec<(&'static str, &'static str)> {
        [("", "Any")].into_iter().chain(names.into_iter().map(|name| (name, name))).collect()
    };
    let is_advanced = ADVANCED.iter().any(|name| !query.get(name).is_empty());
    ctx.filters(html! {
        @if with_period { (period::presets(ctx, period::ALL)) }
        (select("show", "Show", CATEGORIES.iter().map(|(value, text, _)| (*value, *text)).collect()))
        (select("outcome", "Outcome", OUTCOMES.iter().map(|(value, text, _)| (*value, *text)).collect()))
        (person::field(ctx))
        (text("item", "Tool or record").placeholder("github__*"))
        (text("q", "Contains").placeholder("Words in the event"))
        details.more-filters open[is_advanced] {
            summary { "More filters" }
            div.filters {
                @if with_period {
                    (period::time_field(query, "from", "From", ctx.now_ms))
                    (period::time_field(query, "to", "To", ctx.now_ms))
                }
                (Field::text("key", "API key ID").value(without_secret(query.get("key"))))
                (text("agent", "Agent"))
                (text("reason", "Reason code").suggestions(Reason::ALL.iter().map(|reason| reason.code().to_owned())))
                (select("kind", "Event kind", any_of(EventKind::ALL.iter().map(|kind| kind.name()).collect())))
                (select("severity", "Severity", any_of(Severity::ALL.map(Severity::name).to_vec())))
                (text("where", "Other fields").placeholder("ip_address=10.1.*; node=2"))
            }
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filter(query: &str) -> Option<pb::AuditFilter> {
        of_query(&Params::parse(query.as_bytes())).ok()
    }

    #[test]
    fn every_category_is_a_valid_filter() {
        for (show, ..) in CATEGORIES {
            assert!(filter(&format!("show={show}")).is_some(), "{show}");
        }
    }

    #[test]
    fn explicit_conditions_replace_the_default_view() {
        assert_eq!(filter("outcome=refused").unwrap().outcome, "denied");
        assert_eq!(filter("reason=success").unwrap().fields["reason"], "success");
        assert!(filter("kind=AuditLogAccess").unwrap().fields.is_empty());
        let fields = filter("where=node%3D2%3B+via%3Dcert*").unwrap().fields;
        assert_eq!((fields.len(), fields["via"].as_str()), (2, "cert*"));
        assert_eq!(filter("where=color%3Dred"), None);
        assert_eq!((filter("where=node"), filter("outcome=denied"), filter("show=x")), (None, None, None));
    }
}
