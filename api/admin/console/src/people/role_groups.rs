//! The groups that have a role, as checkboxes.

use std::collections::{BTreeMap, BTreeSet};

use maud::html;
use only1mcp_design::{Card, format};
use only1mcp_domain::model::Role;
use only1mcp_proto::admin as pb;

use super::role_form::Checkboxes;
use super::roles;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::rejection::Rejection;
use crate::tools::{GroupChoices, group_name};

pub(super) const FIELD: &str = "mapping";
/// With more groups than this, those without the role are folded.
const UNFOLDED_GROUPS: usize = 24;

/// Reads the value of a checkbox.
pub(super) fn parse(id: &str) -> pb::ProviderGroup {
    pb::ProviderGroup { id: id.to_owned(), ..Default::default() }
}

pub(super) async fn card(ctx: &Context, role: &str, rejection: &Rejection) -> Result<Card, ConsoleError> {
    let (choices, found) = tokio::try_join!(
        Box::pin(GroupChoices::load(ctx)),
        Box::pin(roles::list(ctx, Role::GROUP_PREFIX, WINDOW_ROWS, ""))
    )?;
    let heirs = found.records.iter().filter_map(|record| record.role.as_ref());
    let heirs = heirs.filter(|heir| {
        heir.inherits_from.iter().any(|id| id == role)
            && choices.groups.iter().any(|group| group.own_role == heir.id)
    });
    let giving: BTreeSet<&str> = heirs.map(|heir| heir.id.as_str()).chain([role]).collect();
    let groups: BTreeMap<String, &pb::GroupInfo> =
        choices.groups.iter().map(|group| (group.id.clone(), group)).collect();
    let (with, without): (Vec<_>, Vec<_>) =
        groups.iter().partition(|(_, group)| group.roles.iter().any(|id| giving.contains(id.as_str())));
    let card = Card::new("Groups").note("Their members get this role, in addition to their other roles.");
    if !choices.may_map {
        let names: Vec<_> = with.iter().map(|(_, group)| group_name(&group.name)).collect();
        return Ok(
            card.body(html! { p { @if names.is_empty() { span.muted { "None" } } (names.join(", ")) } })
        );
    }
    let held: BTreeSet<String> = with.iter().map(|(value, _)| (*value).clone()).collect();
    let boxes = Checkboxes::new(ctx, FIELD, &held);
    let (shown, folded) =
        if groups.len() <= UNFOLDED_GROUPS { (groups.iter().collect(), Vec::new()) } else { (with, without) };
    let list = |groups: &[(&String, &&pb::GroupInfo)]| {
        html! {
            div.checkboxes { @for (value, group) in groups {
                (boxes.render(value, &group_name(&group.name), if choices.providers.len() > 1 { &group.provider } else { "" }))
            } }
        }
    };
    Ok(card.body(html! {
        @if !shown.is_empty() { (list(&shown)) }
        @if !folded.is_empty() { details { summary { (format::quantity(folded.len() as u64, "other group", "other groups")) } (list(&folded)) } }
        (choices.fields(ctx, "Add a group", rejection))
    }))
}
