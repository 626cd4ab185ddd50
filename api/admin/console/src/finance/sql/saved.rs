//! Saved queries. Each is a dashboard whose only widget is a table with the id `query`, so `ctl` and schedules can run it.

use maud::{Markup, html};
use only1mcp_design::{Card, Field};
use only1mcp_domain::hex;
use only1mcp_domain::limits::{LABEL_BYTES_MAX, SAVED_QUERY_BYTES_MAX};
use only1mcp_domain::model::{Dashboard, WidgetType};
use only1mcp_proto::{admin as pb, model as m};
use sha2::{Digest as _, Sha256};

use super::draft::Draft;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::dashboards;
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

const SLUG_BYTES_MAX: usize = 60;

pub(crate) fn is_saved_query(dashboard: &Dashboard) -> bool {
    dashboard.saved_query().is_some()
}

pub(super) fn title(query: &Dashboard) -> &str {
    if query.title.is_empty() { query.id.as_str() } else { &query.title }
}

/// Derives a record id from a name. A digest stands for what an id cannot hold.
fn id_of(name: &str) -> String {
    let words = name.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let slug = words.fold("query".to_owned(), |slug, word| format!("{slug}-{}", word.to_lowercase()));
    if name.is_ascii() && slug.len() <= SLUG_BYTES_MAX {
        return slug;
    }
    let digest = hex::prefix(&Sha256::digest(name), 4);
    format!("{}-{digest}", slug.get(..SLUG_BYTES_MAX).unwrap_or(&slug))
}

fn url(ctx: &Context, id: &str) -> String {
    ctx.url_with("sql", &[("dashboard", id)])
}

pub(super) fn card(ctx: &Context, queries: &[Dashboard], opened: &str) -> Card {
    Card::new("Saved queries").flush(html! {
        div.sql-list {
            @for query in queries {
                a href=(url(ctx, query.id.as_str())) aria-current=[(query.id.as_str() == opened).then_some("true")] {
                    bdi { (title(query)) }
                }
            }
            @if queries.is_empty() { p.muted { "None yet. A saved query is shared with everyone who can view costs." } }
        }
    })
}

pub(super) fn delete_button(ctx: &Context, query: &Dashboard) -> Markup {
    let path = format!("sql/saved/{}/delete", segment(query.id.as_str()));
    let explanation = html! {
        p { "The saved query " strong { (title(query)) } " is deleted for everyone." }
        (ctl_command(&["delete", "dashboard", query.id.as_str(), "--tenant", &ctx.tenant]))
    };
    ctx.confirm(&path, "small danger", "Delete", "Delete this query?", explanation)
}

/// The editor's form has no name, so it first leads to a form that asks for one.
pub(super) async fn save(ctx: &Context) -> Outcome {
    let (draft, all) = (Draft::of_form(ctx)?, dashboards::all(ctx).await?);
    let opened = all.iter().find(|query| query.id.as_str() == draft.saved && is_saved_query(query));
    if ctx.form.iter().all(|(field, _)| field != "name") {
        return form(ctx, &draft, opened.map_or("", title), "", "").reply();
    }
    let name = ctx.form.get("name");
    let replaced = opened.filter(|query| title(query) == name);
    let id = replaced.map_or_else(|| id_of(name), |query| query.id.to_string());
    // A form that is submitted again finds its own record.
    let is_same = |other: &Dashboard| {
        is_saved_query(other)
            && other.params == draft.params
            && other.widgets.iter().all(|one| one.query == draft.query)
    };
    let is_taken = replaced.is_none() && all.iter().any(|other| other.id.as_str() == id && !is_same(other));
    let (name_error, query_error) = match name.len() {
        0 => ("Enter a name.".to_owned(), String::new()),
        bytes if bytes > LABEL_BYTES_MAX => ("Enter a shorter name.".to_owned(), String::new()),
        _ if is_taken => ("Another query has this name. Enter a different one.".to_owned(), String::new()),
        _ if draft.query.len() > SAVED_QUERY_BYTES_MAX => {
            (String::new(), format!("A saved query can have at most {} KiB.", SAVED_QUERY_BYTES_MAX >> 10))
        }
        _ => match Box::pin(store(ctx, &draft, &id, name, replaced.is_none())).await {
            Ok(()) => return Reply::redirect(url(ctx, &id), format!("The query {name} is saved.")),
            Err(error) => (String::new(), error.sentence()),
        },
    };
    form(ctx, &draft, name, &name_error, &query_error).status(http::StatusCode::BAD_REQUEST).reply()
}

async fn store(
    ctx: &Context,
    draft: &Draft,
    id: &str,
    name: &str,
    only_if_missing: bool,
) -> Result<(), ConsoleError> {
    let widget = m::dashboard::Widget {
        id: Dashboard::QUERY_WIDGET.to_owned(),
        r#type: WidgetType::Table.name().to_owned(),
        title: name.to_owned(),
        query: draft.query.clone(),
    };
    let dashboard = m::Dashboard {
        tenant: ctx.tenant.clone(),
        id: id.to_owned(),
        title: name.to_owned(),
        params: draft.params.clone(),
        widgets: vec![widget],
    };
    let plain = m::PlainRecord { kind: Some(m::plain_record::Kind::Dashboard(dashboard)) };
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Plain(plain)) });
    let records = vec![pb::WantedRecord { record, only_if_missing, ..Default::default() }];
    let request = pb::ApplyRequest { options: Some(ctx.write_options()), records, ..Default::default() };
    ctx.admin.call_once(request).await?;
    Ok(())
}

fn form(ctx: &Context, draft: &Draft, name: &str, name_error: &str, query_error: &str) -> Page {
    let hint = if draft.saved.is_empty() {
        ""
    } else {
        "Keep the name to replace the saved query, or change it to save a copy."
    };
    let fields = html! {
        (Field::text("name", "Name").required().value(name).hint(hint).error(name_error))
        (draft.fields(query_error))
        div.actions {
            button.button.primary { "Save query" }
            a.button href=(draft.link(ctx).unwrap_or_else(|| ctx.url("sql"))) { "Cancel" }
        }
    };
    Page::new("Save query")
        .parent("SQL", ctx.url("sql"))
        .description(
            "Everyone who can view costs can open it. It runs with the permissions of whoever runs it.",
        )
        .add(html! { div.narrow { (Card::new("").body(ctx.post_form("sql/save", fields))) } })
}

pub(super) async fn delete(ctx: &Context) -> Outcome {
    let query = ctx.admin.dashboard(&ctx.tenant, ctx.params.raw("id")).await?;
    if !is_saved_query(&query) {
        return Err(ConsoleError::NotFound);
    }
    let name = pb::RecordName {
        kind: "dashboard".to_owned(),
        tenant: ctx.tenant.clone(),
        name: query.id.to_string(),
    };
    let request = pb::DeleteRecordRequest { options: Some(ctx.write_options()), name: Some(name) };
    ctx.admin.call_once(request).await?;
    Reply::redirect(ctx.url("sql"), format!("The query {} is deleted.", title(&query)))
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::RecordId;

    use super::*;

    #[test]
    fn any_name_has_a_valid_id() {
        assert_eq!(id_of("Top spenders (Q4)"), "query-top-spenders-q4");
        assert_ne!(id_of("費用"), id_of("予算"));
        for name in ["?", "費用", &"long ".repeat(50)] {
            assert!(RecordId::new(id_of(name)).is_ok(), "{name}");
        }
    }
}
