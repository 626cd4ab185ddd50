//! One page of the records of a kind.

use maud::{Markup, html};
use only1mcp_design::{Empty, Field as InputField, Selection, Table, Tone, badge, callout, icon, icons};
use only1mcp_files::editor::{Control, Field, Input};
use only1mcp_files::to_complete_value;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use serde_json::Value;

use super::kind::RecordKind;
use super::values::Values;
use super::words::{label, page_link};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::{SORT_PARAM, WINDOW_ROWS};
use crate::page::Page;
use crate::reply::Outcome;
use crate::text::with_code;
use crate::widgets::{PAGE_PARAM, ctl_command, panel};

/// One request examines 10,000 records. A sort, or a filter that has found nothing yet, makes up to this many.
const SEARCH_REQUESTS_MAX: usize = 5;
/// The columns of a kind for which the catalog names none.
const DEFAULT_COLUMNS: usize = 3;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let kind = RecordKind::of(ctx)?;
    let found = fetch(ctx, kind).await?;
    let value =
        |known: &pb::KnownRecord| known.record.as_ref().and_then(to_complete_value).unwrap_or_default();
    let records: Vec<Value> = found.records.iter().map(value).collect();
    let mut values = Values::load(ctx, kind, &records).await;
    values.is_compact = true;

    let mut columns = columns(kind);
    columns.retain(|column| records.iter().any(|record| !values.field(column, record).0.is_empty()));
    let mut table = Table::new(&kind.plural()).column("Name").empty(empty_state(ctx, kind, &found));
    for column in &columns {
        table = match &column.control {
            Control::Scalar(scalar) if matches!(scalar.input, Input::Number | Input::Decimal) => {
                table.number(&label(&column.name))
            }
            _ => table.column(
                if column.name == "enabled" { "Status".to_owned() } else { label(&column.name) }.as_str(),
            ),
        };
    }
    let has_sources = found.records.iter().any(|known| !known.source.is_empty());
    if has_sources {
        table = table.column("Managed by");
    }
    for (known, record) in found.records.iter().zip(&records) {
        let name = known.name.as_ref().map_or("", |name| name.name.as_str());
        let title = values.title(name, record);
        let first = html! {
            a href=(ctx.url(&kind.record_path(name))) { bdi { (title) } }
            @if title != name && kind.name() != "grant" { span.subtext { (visible(name)) } }
        };
        let source = html! { @if !known.source.is_empty() { (badge(Tone::Info, &known.source)) } };
        let cells = columns.iter().map(|column| values.field(column, record));
        let selection = Selection { value: name, label: &title, is_checked: false };
        table.push_selectable(
            selection,
            [first].into_iter().chain(cells).chain(has_sources.then_some(source)),
        );
    }

    let query = ctx.query.get("q");
    let total = ctx.kinds.iter().find(|known| known.name == kind.name()).map_or(0, |known| known.count);
    let delete = html! { button.button.small.danger { (super::delete_selected::verbs(kind).0) " selected" } };
    let list = ctx
        .list(table)
        .nouns(&kind.noun(), &kind.plural_noun())
        .total(query.is_empty().then_some(total))
        .next(&found.next_page_token)
        .bulk(&format!("delete/{}", kind.name()), delete);
    let mut page = Page::new(&kind.plural())
        .parent("Advanced", ctx.url("records"))
        .description(with_code(&kind.summary()))
        .action(related_page(ctx, kind));
    if total > 0 || !query.is_empty() {
        // A grant holds the id of its principal, not the name.
        let example = if kind.name() == "grant" {
            "A role, a project, or the ID of a person or service account"
        } else {
            "An ID, or any text of a record"
        };
        let filter = InputField::input("search", "q", "Filter").value(query).placeholder(example);
        page = page.action(new_button(ctx, kind)).add(ctx.filters(filter));
    }
    page.add(how_it_changes(kind))
        .add(panel(list))
        .add(ctl_command(&["get", kind.name(), "--tenant", &ctx.tenant]))
        .reply()
}

async fn fetch(ctx: &Context, kind: RecordKind) -> Result<pb::ListRecordsResponse, ConsoleError> {
    let mut found = pb::ListRecordsResponse {
        next_page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    };
    let is_sorted = !ctx.query.get(SORT_PARAM).is_empty();
    // The length of an unfiltered list is known without loading it.
    let page_size = if is_sorted || !ctx.query.get("q").is_empty() { WINDOW_ROWS } else { ctx.page_rows() };
    for _ in 0..SEARCH_REQUESTS_MAX {
        let request = pb::ListRecordsRequest {
            consistency: ctx.admin.consistency(),
            kind: kind.name().to_owned(),
            tenant: ctx.tenant.clone(),
            page_size,
            page_token: found.next_page_token,
            search: ctx.query.get("q").to_owned(),
        };
        let page = ctx.admin.call(request).await?;
        found.records.extend(page.records);
        found.next_page_token = page.next_page_token;
        if (!is_sorted && !found.records.is_empty()) || found.next_page_token.is_empty() {
            break;
        }
    }
    Ok(found)
}

pub(super) fn columns(kind: RecordKind) -> Vec<Field> {
    let mut all = [kind.spec.fields(), &kind.spec.stamp_fields()].concat();
    if kind.info.columns.is_empty() {
        all.retain(|field| field.name != "id");
        all.truncate(DEFAULT_COLUMNS);
        return all;
    }
    kind.info
        .columns
        .split(' ')
        .filter_map(|name| all.iter().find(|field| field.name == name).cloned())
        .collect()
}

fn new_button(ctx: &Context, kind: RecordKind) -> Markup {
    ctx.link_button(
        &format!("new/{}", kind.name()),
        "primary",
        html! { (icon(icons::LuPlus)) "New " (kind.noun()) },
    )
}

fn related_page(ctx: &Context, kind: RecordKind) -> Markup {
    let path = kind.info.page;
    html! { @if !path.is_empty() { (ctx.link_button(path, "", page_link(path))) } }
}

/// Explains a kind that administrators do not write.
pub(super) fn how_it_changes(kind: RecordKind) -> Markup {
    html! {
        @if !kind.spec.is_in_files() {
            (callout(Tone::Neutral, html! { "These records cannot be edited. " (kind.info.read_only) }))
        }
    }
}

fn empty_state(ctx: &Context, kind: RecordKind, found: &pb::ListRecordsResponse) -> Empty {
    let nouns = kind.plural_noun();
    if !found.next_page_token.is_empty() {
        Empty::new(
            icons::LuSearchX,
            "No match so far",
            &format!("There are more {nouns} to search. Choose Next to continue."),
        )
    } else if !ctx.query.get("q").is_empty() {
        Empty::new(icons::LuSearchX, &format!("No {nouns} match"), "Try fewer words, or part of an ID.")
    } else {
        let advice = match (kind.spec.is_in_files(), kind.may_create(ctx)) {
            (true, true) => "Create one here, or apply a file with ctl.",
            (true, false) => "An administrator can create them.",
            (false, _) => "They appear here as soon as there are any.",
        };
        Empty::new(icons::LuFolderOpen, &format!("No {nouns} yet"), advice).action(new_button(ctx, kind))
    }
}
