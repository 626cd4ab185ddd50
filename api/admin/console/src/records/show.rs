//! The page of one record.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, badge, code_block, copyable, facts, icon, icons};
use only1mcp_files::{SecretPlaceholder, to_complete_value, to_yaml};
use only1mcp_proto::admin as pb;

use super::kind::RecordKind;
use super::list::how_it_changes;
use super::target::fetch;
use super::values::Values;
use super::words::{label, page_link};
use crate::context::Context;
use crate::params::segment;
use crate::reply::Outcome;
use crate::text::capitalized;
use crate::widgets::ctl_command;

/// The kinds whose designed page has one for each record, at its id.
pub(super) const WITH_OWN_PAGE: [&str; 7] =
    ["role", "principal", "upstream", "approval", "budget", "dashboard", "closed_month"];

pub(super) async fn show(ctx: &Context) -> Outcome {
    let (kind, name) = (RecordKind::of(ctx)?, ctx.params.raw("name"));
    let pb::GetRecordResponse { record, may_change, may_delete, .. } = fetch(ctx, kind, name).await?;
    let known = record.unwrap_or_default();
    let record = known.record.as_ref().and_then(to_complete_value).unwrap_or_default();
    let values = Values::load(ctx, kind, std::slice::from_ref(&record)).await;

    let stamps: Vec<(String, Markup)> = kind
        .spec
        .stamp_fields()
        .iter()
        .map(|field| (label(&field.name), values.field(field, &record)))
        .collect();
    let source = match known.source.as_str() {
        "" => Markup::default(),
        source => html! { (source) span.subtext { "Its next apply undoes changes that are made here." } },
    };
    let about = [
        ("Kind", html! { (capitalized(&kind.noun())) }),
        ("ID", copyable(name)),
        ("Revision", html! { (known.revision) }),
        ("Managed by", source),
    ];
    let about =
        facts(about.into_iter().chain(stamps.iter().map(|(label, value)| (label.as_str(), value.clone()))));
    let fields = values.facts(kind.spec.fields(), &record);
    let yaml = to_yaml(known.record.as_slice(), SecretPlaceholder::Variables).unwrap_or_default();
    let file = html! {
        @if kind.spec.is_in_files() { (code_block("YAML", &yaml)) }
        (ctl_command(&["get", kind.name(), name, "--tenant", &ctx.tenant]))
    };
    let content = html! {
        div.with-aside {
            div.stack {
                (crate::sso::record_card(ctx, known.record.as_ref()))
                (Card::new("Fields").body(fields))
                @if kind.spec.is_in_files() { (Card::new("As a file").body(file)) } @else { (file) }
            }
            (Card::new("About").body(about))
        }
    };

    let mut page = kind.page(ctx, &values.title(name, &record));
    if !known.source.is_empty() {
        page = page.badge(badge(Tone::Info, &format!("Managed by {}", known.source)));
    }
    if WITH_OWN_PAGE.contains(&kind.name()) {
        let path = format!("{}/{}", kind.info.page, segment(name));
        page = page.action(ctx.link_button(&path, "", page_link(kind.info.page)));
    }
    let path = kind.record_path(name);
    if may_delete {
        let verb = if kind.name() == "grant" { "Revoke" } else { "Delete" };
        page = page.action(ctx.link_button(&format!("{path}/delete"), "danger", verb));
    }
    if may_change {
        page = page.action(ctx.link_button(
            &format!("{path}/edit"),
            "primary",
            html! { (icon(icons::LuPencil)) "Edit" },
        ));
    }
    page.add(how_it_changes(kind)).add(content).reply()
}
