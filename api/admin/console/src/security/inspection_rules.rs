//! The list of inspection rules, and what the pages on protection share.

use maud::{Markup, html};
use only1mcp_client::PAGE_SIZE;
use only1mcp_client::inspection::{PLACEHOLDER_RULE, checks_of, decode_rule, places_of};
use only1mcp_design::{Empty, Table, Tone, badge, icons, tabs};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{InspectionAction, InspectionRule};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::widgets::{PAGE_PARAM, ctl_command, panel};

pub(super) const KIND: &str = "inspection_rule";
/// Other kinds of records that protect calls, and their labels.
const RELATED: [&str; 4] = ["checker", "tool_label", "mask", "network_rule"];

pub(super) fn may_read(ctx: &Context) -> bool {
    ctx.kinds.iter().any(|kind| kind.name == KIND && kind.may_read)
}

/// The head that the pages on protection share.
pub(super) fn page(ctx: &Context) -> Page {
    let views = [
        ("Rules", "protection"),
        ("Findings", "protection/findings"),
        ("Exemptions", super::exemptions::PATH),
        ("Try a rule", "protection/try"),
    ];
    let views =
        views.into_iter().filter_map(|(text, path)| Some((text, ctx.link(path, &[])?, ctx.path == path)));
    Page::new("Protection")
        .description(
            "Inspection rules look for patterns, secrets, personal data and invalid arguments in calls.",
        )
        .add(tabs("Views of protection", views))
}

pub(super) fn action_badge(action: InspectionAction) -> Markup {
    match action {
        InspectionAction::Observe => badge(Tone::Neutral, "Observe"),
        InspectionAction::Mask => badge(Tone::Info, "Mask"),
        InspectionAction::RequireApproval => badge(Tone::Warning, "Require approval"),
        InspectionAction::Refuse => badge(Tone::Danger, "Refuse"),
    }
}

pub(super) fn rule_link(ctx: &Context, id: &str) -> Markup {
    let (kind, name) = id.strip_prefix("mask:").map_or((KIND, id), |mask| ("mask", mask));
    ctx.anchor(&format!("records/{kind}/{}", segment(name)), html! { code { (id) } })
}

pub(super) fn pointer(pointer: &str) -> Markup {
    html! { @if pointer.is_empty() { span.muted { "Whole value" } } @else { code { (visible(pointer)) } } }
}

/// Whether the finding comes from the check for placeholders, which has no record.
pub(super) fn is_built_in(finding: &Finding) -> bool {
    finding.rule.as_str() == PLACEHOLDER_RULE && finding.kind == "placeholder"
}

pub(super) async fn fetch_all(ctx: &Context, kind: &str) -> Result<Vec<pb::Record>, ConsoleError> {
    let (mut records, mut next) = fetch_records(ctx, kind, PAGE_SIZE, "").await?;
    while !next.is_empty() {
        let (more, token) = fetch_records(ctx, kind, PAGE_SIZE, &next).await?;
        records.extend(more);
        next = token;
    }
    Ok(records)
}

pub(super) fn decode(records: Vec<pb::Record>) -> Result<Vec<InspectionRule>, ConsoleError> {
    records.into_iter().filter_map(decode_rule).collect::<Result<_, _>>().map_err(ConsoleError::Invalid)
}

/// Returns one page of records, and the token of the next.
pub(super) async fn fetch_records(
    ctx: &Context,
    kind: &str,
    page_size: u32,
    page_token: &str,
) -> Result<(Vec<pb::Record>, String), ConsoleError> {
    let request = pb::ListRecordsRequest {
        consistency: ctx.admin.consistency(),
        kind: kind.to_owned(),
        tenant: ctx.tenant.clone(),
        page_size,
        page_token: page_token.to_owned(),
        search: String::new(),
    };
    let page = ctx.admin.call_once(request).await?;
    Ok((page.records.into_iter().filter_map(|known| known.record).collect(), page.next_page_token))
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let (records, next) = fetch_records(ctx, KIND, WINDOW_ROWS, ctx.query.get(PAGE_PARAM)).await?;
    let text = "No call is inspected. Apply the recommended rules under “Rule sets”, or write your own under Advanced.";
    let mut table = Table::new("Inspection rules")
        .column("Rule")
        .column("Action")
        .column("Looks for")
        .column("In")
        .column("Tools")
        .column("Callers")
        .actions()
        .empty(Empty::new(icons::LuShieldCheck, "No inspection rules", text));
    decode(records)?.iter().for_each(|rule| table.push(cells(ctx, rule)));
    let related = html! { div.actions { @for kind in RELATED {
        @if kind != "network_rule" || ctx.tenant == "system" { (ctx.advanced(kind, "")) }
    } } };
    page(ctx)
        .action(ctx.advanced(KIND, ""))
        .action(ctx.link_button(super::rule_sets::PATH, "primary", "Rule sets"))
        .add(panel(ctx.list(table).nouns("rule", "rules").next(&next)))
        .add(related)
        .add(ctl_command(&["inspection", "list", "--tenant", &ctx.tenant]))
        .reply()
}

fn cells(ctx: &Context, rule: &InspectionRule) -> [Markup; 7] {
    let id = rule.id.as_str();
    let [roles, exempt] = [&rule.roles, &rule.except_roles]
        .map(|roles| roles.iter().map(|role| role.as_str()).collect::<Vec<_>>().join(", "));
    let button = |path: &str, text: &str| {
        html! { @if let Some(url) = ctx.link(path, &[("rule", id)]) {
            a.button.small href=(url) aria-label={ (text) ": " (id) } { (text) }
        } }
    };
    [
        html! { (rule_link(ctx, id)) @if !rule.description.is_empty() { span.subtext { (visible(&rule.description)) } } },
        action_badge(rule.action),
        html! { (checks_of(rule).join(", ")) },
        html! { (places_of(rule).join(", ")) },
        html! { code { (visible(rule.tools.as_str())) } },
        html! {
            @if roles.is_empty() { "Everybody" } @else { (roles) }
            @if !exempt.is_empty() { span.subtext { "Except " (exempt) } }
        },
        html! { (button("protection/findings", "Findings")) (button("protection/try", "Try")) },
    ]
}
