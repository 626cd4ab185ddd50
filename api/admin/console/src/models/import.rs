//! Imports the prices that a provider's models lack from a price map. It never replaces a price.

use maud::{Markup, html};
use only1mcp_client::models::Provider;
use only1mcp_client::price_map::to_message;
use only1mcp_design::{Card, Field, Tone, callout, format};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use sha2::{Digest as _, Sha256};

use super::provider::{load, page, path, unpriced};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::widgets::{PAGE_ROWS, ctl_command};

/// Empty if every model has a price.
pub(super) fn card(ctx: &Context, provider: &Provider, rejection: &Rejection) -> Markup {
    let count = unpriced(provider);
    let file = Field::input("file", "file", "Price map").error(rejection.error("file")).rich_hint(html! {
        "A JSON file in LiteLLM's format, such as its " code { "model_prices_and_context_window.json" }
        ". Only the missing prices are imported."
    });
    let fields = html! {
        div data-file-into="map" { (file) }
        noscript { (Field::text_area("map", "Without JavaScript, paste the file here", 4).code()) }
        input type="hidden" name="map";
        div.actions { button.button.primary { "Import prices" } }
        (ctl_command(&["price", "import", "FILE", "--tenant", &ctx.tenant]))
    };
    let form = ctx.post_form(&format!("{}/prices", path(&provider.upstream.id)), fields);
    let title = format!("{} no price", format::quantity(count, "model has", "models have"));
    let effect =
        "A hard cost budget refuses calls of an unpriced model, and its cost is missing from reports.";
    html! { @if count > 0 { (Card::new(&title).body(html! { p { (effect) } (form) })) } }
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let provider = load(ctx).await?;
    let url = ctx.url(&path(&provider.upstream.id));
    let Some(first) = provider.rows().into_iter().find(|row| row.price.is_none()) else {
        return Reply::redirect(url, "Every model has a price.");
    };
    let reject = |problem: &str| page(ctx, &provider, Markup::default(), &Rejection::at("file", problem));
    // A published map has thousands of models.
    let (subject, text) = (provider.clone(), ctx.form.get("map").to_owned());
    let Ok(Ok(map)) = tokio::task::spawn_blocking(move || subject.missing_prices(&text)).await else {
        return reject("Choose a file that holds a JSON object of models.");
    };
    if map.entries.is_empty() {
        let name = visible(&first.priced_as);
        return reject(&format!(
            "This file has none of the missing prices, such as {name}. Use Set price below."
        ));
    }
    let (form_id, mut imported, mut problems) = (ctx.write_options().command_id, 0, Vec::new());
    for one in &map.entries {
        // A repeated form has fewer prices left, so their position cannot identify the writes. INVARIANT: P8
        let digest = Sha256::new().chain_update(&form_id).chain_update(one.entry.id.as_str()).finalize();
        let command_id = digest.into_iter().take(form_id.len()).collect();
        let request = pb::PutPriceRequest {
            options: Some(pb::WriteOptions { command_id, if_revision: Some(0), wait: false }),
            price: Some(to_message(&one.entry, &ctx.tenant, None)),
            imported: true,
        };
        match ctx.admin.call(request).await.map_err(ConsoleError::from) {
            Ok(_) => imported += 1,
            Err(error) if error.status().is_server_error() => return Err(error),
            Err(error) => problems.push(format!("{}: {error}", one.entry.id)),
        }
    }
    problems.extend(map.skipped.iter().map(ToString::to_string));
    let done = format!("Imported {}.", format::quantity(imported, "price", "prices"));
    if problems.is_empty() {
        return Reply::redirect(url, done);
    }
    let notice = html! {
        strong { (done) } " Some rates were left out, so calls that use them may cost more than is recorded."
        details {
            summary { (format::count(problems.len())) " left out" }
            ul { @for problem in problems.iter().take(PAGE_ROWS as usize) { li { (visible(problem)) } } }
            @if problems.len() > PAGE_ROWS as usize { p { code { "ctl price import --dry-run --skipped" } " lists all." } }
        }
    };
    page(ctx, &*load(ctx).await?, callout(Tone::Warning, notice), &Rejection::default())
}
