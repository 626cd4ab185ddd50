//! Lists and removes exemptions from inspection rules.

use maud::{Markup, html};
use only1mcp_client::inspection::{EXEMPTION_KIND, exemption_of, scope_of};
use only1mcp_design::{Empty, Table, Tone, badge, format, icon, icons};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::inspection_rules::{fetch_records, page, rule_link};
use crate::context::Context;
use crate::list::WINDOW_ROWS;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::widgets::{PAGE_PARAM, ctl_command, panel};

pub(super) const PATH: &str = "protection/exemptions";

pub(super) fn may_write(ctx: &Context) -> bool {
    ctx.kinds.iter().any(|kind| kind.name == EXEMPTION_KIND && kind.may_create)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let (records, next) = fetch_records(ctx, EXEMPTION_KIND, WINDOW_ROWS, ctx.query.get(PAGE_PARAM)).await?;
    let text = "To stop a false alarm, choose “Exempt” beside a finding, or exempt one value.";
    let mut table = Table::new("Exemptions")
        .column("Lets through")
        .column("Rule")
        .column("Reason")
        .column("Expires")
        .actions()
        .empty(Empty::new(icons::LuShieldCheck, "No exemptions", text));
    records.into_iter().filter_map(exemption_of).for_each(|one| table.push(cells(ctx, &one)));
    let label = html! { (icon(icons::LuPlus)) "Exempt a value" };
    page(ctx)
        .action(ctx.link_button(super::exempt::PATH, "primary", label))
        .add(panel(ctx.list(table).nouns("exemption", "exemptions").next(&next)))
        .add(ctl_command(&["inspection", "exemption", "list", "--tenant", &ctx.tenant]))
        .reply()
}

fn cells(ctx: &Context, one: &m::InspectionExemption) -> [Markup; 5] {
    let (id, scope) = (segment(&one.id), visible(&scope_of(one)));
    let effect = html! { p { "The rule " code { (one.rule) } " applies again to " (scope) "." } };
    [
        html! { (ctx.anchor(&format!("records/{EXEMPTION_KIND}/{id}"), &scope)) span.subtext { (one.id) } },
        rule_link(ctx, &one.rule),
        html! { bdi { (visible(&one.reason)) } },
        match one.expires_at_ms {
            Some(end) => {
                html! { (format::time(end)) @if end <= ctx.now_ms { " " (badge(Tone::Neutral, "Expired")) } }
            }
            None => html! { span.muted { "Never" } },
        },
        ctx.confirm(&format!("{PATH}/{id}/remove"), "small", "Remove", "Remove this exemption?", effect),
    ]
}

pub(super) async fn remove(ctx: &Context) -> Outcome {
    let (kind, tenant) = (EXEMPTION_KIND.to_owned(), ctx.tenant.clone());
    let name = Some(pb::RecordName { kind, tenant, name: ctx.params.get("id").to_owned() });
    let request = pb::DeleteRecordRequest { options: Some(ctx.write_options()), name };
    ctx.admin.call(request).await?;
    Reply::redirect(ctx.url(PATH), "The exemption is removed.")
}
