//! The page with the editor.

use futures_util::future::try_join;
use http::Method;
use maud::{Markup, html};
use only1mcp_design::{Card, icon, icons};

use super::draft::Draft;
use super::{reference, saved};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::dashboards;
use crate::page::Page;
use crate::reply::Outcome;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let draft = Draft::of_link(ctx).await?;
    page(ctx, &draft, "", Markup::default()).await?.reply()
}

/// Returns the page with `draft` in the editor, `error` beside it, and `result` below it.
pub(super) async fn page(
    ctx: &Context,
    draft: &Draft,
    error: &str,
    result: Markup,
) -> Result<Page, ConsoleError> {
    let (mut queries, tables) = Box::pin(try_join(dashboards::all(ctx), reference::tables(ctx))).await?;
    queries.retain(saved::is_saved_query);
    let opened = queries.iter().find(|query| query.id.as_str() == draft.saved);
    let form = ctx.post_form(
        "sql",
        html! {
            (draft.fields(error))
            div.actions {
                button.button.primary { (icon(icons::LuPlay)) "Run" }
                button.button formaction=(ctx.url("sql/csv")) data-download { (icon(icons::LuDownload)) "Download CSV" }
                @if ctx.may_request(&Method::POST, "sql/save") {
                    button.button formaction=(ctx.url("sql/save")) { (icon(icons::LuBookmark)) "Save…" }
                }
                span.sql-shortcut.muted { kbd { "Ctrl" } " " kbd { "Enter" } " runs the query" }
            }
        },
    );
    let editor = match opened {
        Some(query) => Card::new(saved::title(query)).action(saved::delete_button(ctx, query)),
        None => Card::new(""),
    };
    let content = html! {
        div.with-aside {
            div.stack { (editor.body(form)) (result) }
            div.stack {
                (saved::card(ctx, &queries, &draft.saved))
                (reference::tables_card(ctx, &tables))
                (reference::examples_card(ctx, &tables))
            }
        }
    };
    let description = "Query costs, calls and the audit trail with one SELECT in PostgreSQL's syntax. Write $name for a parameter.";
    Ok(Page::new("SQL").description(description).add(content))
}
