//! The cells of a tool's row, apart from its price.

use maud::{Markup, html};
use only1mcp_design::{Tone, badge, format, icon, icons};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::grantee::Kind;

use crate::context::Context;
use crate::names::Names;
use crate::params::segment;
use crate::people::group_link;
use crate::text::capitalized;
use crate::upstreams::{self, annotation_badges};

pub(super) const STATUSES: [(&str, &str, Tone); 7] = [
    ("enabled", "Enabled", Tone::Success),
    ("disabled", "Disabled", Tone::Neutral),
    ("blocked", "Blocked", Tone::Danger),
    ("no_price", "No price", Tone::Danger),
    ("limit_reached", "Limit reached", Tone::Danger),
    ("held_back", "Held back", Tone::Warning),
    ("unavailable", "Unavailable", Tone::Warning),
];
/// The others are folded.
const CALLERS_SHOWN: usize = 4;

pub(super) fn name(row: &pb::ToolSettings, tool: &pb::ListedTool) -> Markup {
    html! {
        strong { bdi { (visible(&tool.name)) } } " " (annotation_badges(tool))
        @if row.model.is_some() { (badge(Tone::Info, "Model")) }
        bdi.subtext.clamp title=(tool.description) { (tool.description) }
    }
}

fn rule_link(ctx: &Context, kind: &str, id: &str) -> Markup {
    ctx.anchor(&format!("records/{kind}/{}", segment(id)), id)
}

pub(super) fn status(ctx: &Context, row: &pb::ToolSettings, tool: &pb::ListedTool) -> Markup {
    let known = STATUSES.iter().find(|(code, ..)| *code == row.status);
    let (label, tone) = known.map_or(("Unknown", Tone::Warning), |(_, label, tone)| (*label, *tone));
    html! {
        (badge(tone, label))
        @if let Some(rule) = row.blocked_by.as_ref().filter(|_| row.status == "blocked") {
            p.subtext { "For everyone, by " (rule_link(ctx, &rule.kind, &rule.name)) }
        } @else if row.status == "held_back" {
            p.subtext { (ctx.anchor(&upstreams::path(&tool.upstream), "Review its definition")) }
        } @else if !row.status_detail.is_empty() {
            p.subtext { (capitalized(&row.status_detail)) }
        }
    }
}

fn caller(ctx: &Context, caller: &pb::ToolCaller, names: &Names) -> Markup {
    let role = |text: &str| ctx.anchor(&format!("roles/{}", segment(&caller.role)), html! { bdi { (text) } });
    let (noun, symbol, name) = match caller.grantee.as_ref().and_then(|grantee| grantee.kind.as_ref()) {
        Some(Kind::Group(group)) => ("Group", icons::LuUsersRound, group_link(ctx, group)),
        Some(Kind::Principal(id)) => ("Person", icons::LuUserRound, names.link(ctx, id)),
        _ => (
            "Role",
            icons::LuIdCard,
            role(&visible(if caller.role_name.is_empty() { &caller.role } else { &caller.role_name })),
        ),
    };
    html! {
        li title=(noun) {
            (icon(symbol)) span.visually-hidden { (noun) " " } (name)
            @if !caller.conditions.is_empty() { span.muted { " (" (visible(&caller.conditions.join("; "))) ")" } }
        }
    }
}

pub(super) fn callers(ctx: &Context, row: &pb::ToolSettings, names: &Names) -> Markup {
    let list = |callers: &[pb::ToolCaller]| html! { ul.callers { @for one in callers { (caller(ctx, one, names)) } } };
    let (first, rest) = row.callers.split_at(row.callers.len().min(CALLERS_SHOWN));
    let unlisted = (row.caller_count as usize).saturating_sub(row.callers.len());
    html! {
        @if first.is_empty() { span.muted { "Nobody" } } @else {
            @if row.status == "disabled" { p.subtext { "Once it is enabled:" } }
            (list(first))
        }
        @if !rest.is_empty() {
            details { summary { (format::count(rest.len() + unlisted)) " more" } (list(rest))
                @if unlisted > 0 { p.subtext { "The " (ctx.anchor("access", "access explorer")) " lists everyone." } }
            }
        }
        @if row.blocked_by.is_none() && !row.limited_by.is_empty() {
            p.subtext { "Limited by " @for (position, rule) in row.limited_by.iter().enumerate() {
                @if position > 0 { ", " } (rule_link(ctx, &rule.kind, &rule.name))
            } }
        }
    }
}

pub(super) fn approval(ctx: &Context, row: &pb::ToolSettings) -> Markup {
    let linked =
        |id: &str, tone, text| ctx.anchor(&format!("records/restriction/{}", segment(id)), badge(tone, text));
    match (row.approval_rules.first(), row.conditional_approval_rules.first()) {
        (Some(id), _) => linked(id, Tone::Warning, "Required"),
        (None, Some(id)) => linked(id, Tone::Info, "Some calls"),
        (None, None) => html! { span.muted { "No" } },
    }
}
