//! Imports the prices that a provider's models lack from a price map. It never replaces a price.

use maud::{Markup, html};
use only1mcp_client::models::Provider;
use only1mcp_client::price_map::{PUBLIC_MAP_URL, skipped_text};
use only1mcp_design::{Card, Field, Tone, callout, format};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::import_prices_request::Source;
use tonic::{Code, Status};

use super::provider::{load, page, path, unpriced};
use crate::context::Context;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::widgets::{PAGE_ROWS, ctl_command};

const UNUSUAL: &str = "Unusual prices were left out:";

/// Empty if every model has a price.
pub(super) fn card(ctx: &Context, provider: &Provider, rejection: &Rejection) -> Markup {
    let count = unpriced(provider);
    let is_refused = ["url", "map"].into_iter().any(|field| rejection.error(field).starts_with(UNUSUAL));
    let url = Field::text("url", "Price map")
        .value(if is_refused { ctx.form.get("url") } else { PUBLIC_MAP_URL })
        .error(rejection.error("url"))
        .hint("The gateway imports the missing prices now, and refreshes this provider's every day.");
    let file = Field::input("file", "file", "Or a file").error(rejection.error("map")).rich_hint(html! {
        "For a gateway without access to the internet: LiteLLM's " code { "model_prices_and_context_window.json" } "."
    });
    let fields = html! {
        (url)
        div data-file-into="map" { (file) }
        noscript { (Field::text_area("map", "Without JavaScript, paste the file here", 4).code()) }
        input type="hidden" name="map";
        @if is_refused { (Field::checkbox("unusual", "These unusual prices are correct", false)) }
        div.actions { button.button.primary { "Import prices" } }
        (ctl_command(&["price", "import", "--tenant", &ctx.tenant]))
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
    let models: Vec<String> =
        provider.rows().into_iter().filter(|row| row.price.is_none()).map(|row| row.priced_as).collect();
    let Some(first) = models.first().cloned() else {
        return Reply::redirect(url, "Every model has a price.");
    };
    let (field, source) = match ctx.form.get("map") {
        "" => ("url", Source::Url(ctx.form.get("url").trim().to_owned())),
        text => ("map", Source::Map(text.to_owned())),
    };
    let reject = |problem: &str| page(ctx, &provider, Markup::default(), &Rejection::at(field, problem));
    let request = pb::ImportPricesRequest {
        tenant: ctx.tenant.clone(),
        source: Some(source),
        models,
        allow_unusual_price: !ctx.form.get("unusual").is_empty(),
        ..Default::default()
    };
    let result = match Box::pin(send(ctx, request)).await {
        Err(status) if status.code() == Code::InvalidArgument => return reject(status.message()),
        result => result?,
    };
    if let Some(one) = result.refused.iter().find(|one| one.code == "PRICE_UNUSUAL") {
        let problem = format!("{UNUSUAL} for {}, {}.", visible(&one.price), one.message);
        return page(ctx, &*load(ctx).await?, Markup::default(), &Rejection::at(field, problem));
    }
    if result.added + result.changed + result.unchanged + result.kept == 0 {
        return reject(&format!(
            "This map has none of the missing prices, such as {}. Use Set price below.",
            visible(&first)
        ));
    }
    let refused = result.refused.iter().map(|one| format!("{}: {}", one.price, one.message));
    let problems: Vec<String> = refused.chain(result.skipped.iter().map(skipped_text)).collect();
    let imported = result.written.saturating_sub(result.refused.len() as u64);
    let done = format!("Imported {}.", format::quantity(imported, "price", "prices"));
    let done = result
        .warnings
        .iter()
        .fold(done, |text, warning| format!("{text} {}", crate::text::as_sentence(warning)));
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

/// Returns the last message. Repeating an import is safe, so it needs no command id.
async fn send(ctx: &Context, request: pb::ImportPricesRequest) -> Result<pb::ImportPricesResponse, Status> {
    let mut parts = ctx.admin.call(request).await?;
    while let Some(part) = parts.message().await? {
        if part.done {
            return Ok(part);
        }
    }
    Err(Status::unavailable("the import was interrupted, and repeating it is safe"))
}
