//! The members of a group, with what each has spent.

use maud::html;
use only1mcp_design::{Card, Empty, Field, Table, format, icons};
use only1mcp_proto::admin as pb;

use super::{group, person};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::GroupBudgets;
use crate::rejection::Rejection;
use crate::widgets::PAGE_PARAM;

pub(super) const ADD: &str = "person";
pub(super) const REMOVE: &str = "remove_member";

pub(super) async fn card(
    ctx: &Context,
    group: &pb::GroupInfo,
    budgets: &GroupBudgets,
    rejection: &Rejection,
) -> Result<Card, ConsoleError> {
    if group.name == "*" {
        return Ok(
            Card::new("Members").body(html! { p { "Everybody who logs in at this identity provider." } })
        );
    }
    let request = pb::ListPrincipalsRequest {
        tenant: ctx.tenant.clone(),
        group_name: if group.id.is_empty() { &group.name } else { &group.id }.clone(),
        order_by: "name".to_owned(),
        page_size: ctx.page_rows(),
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    };
    let found = ctx.admin.call_once(request).await?;
    let empty = Empty::new(
        icons::LuUsers,
        "No members yet",
        "They appear when they log in, or when SCIM reports them.",
    );
    let mut table = Table::new("Members").column("Name").number("This month").actions().empty(empty);
    for member in found.records.iter().filter_map(|record| record.principal.as_ref()) {
        let (id, name) = (&member.id, person::name(member));
        let remove = html! { button.button.small name=(REMOVE) value=(id) aria-label={ "Remove " (name) } { "Remove" } };
        table.push([
            html! {
                (ctx.anchor(&person::path(id), html! { bdi { (name) } }))
                @if !member.enabled { " " (person::status(member)) }
                @if let Some(end) = group.added_until.get(id) { span.subtext { "Ends " (format::relative(*end, ctx.now_ms)) } }
            },
            budgets.spend_of(ctx, id),
            html! { @if group.added_members.contains(id) { (group::form(ctx, remove)) } },
        ]);
    }
    let field =
        Field::text(ADD, "Add a member").value(ctx.form.get(ADD)).error(rejection.error(ADD)).required();
    let hint = "An email address, or the ID of a service account. Members that the identity provider reports are removed there.";
    let add = group::form(ctx, html! { (field.hint(hint)) div.actions { button.button { "Add member" } } });
    let list = ctx.list(table).nouns("member", "members").total(found.total).next(&found.next_page_token);
    let card = Card::new("Members").flush(list);
    Ok(if add.0.is_empty() { card } else { card.body(add) })
}
