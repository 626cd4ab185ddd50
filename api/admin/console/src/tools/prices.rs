//! The fields for prices. Those in the table belong to one form, so that any of its buttons saves all that were changed.

use std::collections::BTreeMap;

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::{Card, Field, SELECTED_FIELD, Tone, callout, format};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::plan_tool_change_request::Change;

use super::action::Action;
use super::{Plan, change, price_history, survey};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::session::CSRF_FIELD;
use crate::task::{self, Step};
use crate::widgets::{NONCE_FIELD, PAGE_ROWS, random_id};

pub(super) const PATH: &str = "tools/prices";
const HINT: &str = "In US dollars. Enter 0 if it is free.";
const FORM_ID: &str = "tool-prices";
/// These precede a tool's name in the names of fields: what was entered, and what the page showed.
const ENTERED: &str = "price.";
const SHOWN: &str = "shown.";
const FREE: &str = "Free";
const CALL: &str = "call";

/// Returns a price as a plain decimal. Errors: a sentence for the field.
pub(super) fn parse(text: &str) -> Result<String, String> {
    match text {
        "" => Err("Enter a price, or 0 if it is free.".to_owned()),
        _ if text.eq_ignore_ascii_case(FREE) => Ok("0".to_owned()),
        // Prices per call often have three decimals, so `1,250` could be either amount.
        _ if text.contains(',') && !text.contains('.') => {
            Err("Use a period before the decimals, as in 0.05, and no comma.".to_owned())
        }
        _ => task::amount(text).map(|amount| amount.normalize().to_string()),
    }
}

pub(super) fn money(currency: &str, amount: &str) -> String {
    let (whole, fraction) = amount.split_once('.').unwrap_or((amount, ""));
    if currency == "USD" {
        format!("${whole}.{fraction:0<2}")
    } else {
        format!("{whole}.{fraction:0<2} {currency}")
    }
}

/// Returns the price of one call, if there is one, and what else the entry says.
fn describe(price: &pb::Price) -> (String, Vec<String>) {
    let (calls, usage): (Vec<_>, Vec<_>) = price.lines.iter().partition(|line| line.meter == CALL);
    let mut remarks = Vec::new();
    let amount = match calls.first() {
        Some(line) if line.unit > 1 => {
            remarks.push(format!(
                "{} per {} calls",
                money(&price.currency, &line.price),
                format::count(line.unit)
            ));
            String::new()
        }
        Some(line) => money(&price.currency, &line.price),
        None if usage.is_empty() => FREE.to_owned(),
        None => String::new(),
    };
    remarks.extend((calls.len() > 1).then(|| "Volume tiers".to_owned()));
    remarks.extend((!usage.is_empty()).then(|| "Charged for usage".to_owned()));
    (amount, remarks)
}

/// Returns the selected names that are models.
pub(super) async fn models_among(ctx: &Context, names: &[String]) -> Result<Vec<String>, ConsoleError> {
    let request = pb::SurveyToolsRequest {
        kind: "model".to_owned(),
        names: names.to_vec(),
        names_only: true,
        ..Default::default()
    };
    Ok(survey(ctx, request).await?.names)
}

/// The fields of the form for the selected `names`.
pub(super) fn fields(ctx: &Context, names: &[String], models: &[String], rejection: &Rejection) -> Markup {
    let field = |name: &str, label: &str| {
        Field::text(name, label)
            .value(ctx.form.get(name))
            .error(rejection.error(name))
            .hint(HINT)
            .mark_required(true)
    };
    html! {
        @if models.len() < names.len() { (field("amount", "Price per call").placeholder("$0.05").focus(true)) }
        @if !models.is_empty() {
            div.fields { (field("input", "Price per million input tokens")) (field("output", "Price per million output tokens")) }
            (field("cached_input", "Price per million cached input tokens").mark_required(false)
                .hint("Empty: in proportion to the input price, as in the imported price or the provider's price list."))
        }
    }
}

/// Returns the changes that were entered in [`fields`], each with its tools or models.
pub(super) fn entered(
    ctx: &Context,
    names: &[String],
    models: &[String],
) -> Result<Vec<(Vec<String>, Change)>, Rejection> {
    let amount = |name| parse(ctx.form.get(name)).map_err(|problem| Rejection::at(name, problem));
    let (models, tools): (Vec<_>, Vec<_>) = names.iter().cloned().partition(|name| models.contains(name));
    let mut changes = Vec::new();
    if !tools.is_empty() {
        changes.push((tools, Change::SetPrice(amount("amount")?)));
    }
    if !models.is_empty() {
        let (input, output) = (amount("input")?, amount("output")?);
        let cached_input =
            if ctx.form.get("cached_input").is_empty() { String::new() } else { amount("cached_input")? };
        changes.push((models, Change::SetTokenPrices(pb::TokenPrices { input, output, cached_input })));
    }
    Ok(changes)
}

/// A button to the form for one price, which leads back to this page.
pub(crate) fn set_price_link(ctx: &Context, name: &str) -> Markup {
    let here = ctx.here_with(&[]);
    let query = [(SELECTED_FIELD, name), ("return", here.strip_prefix(&ctx.url("")).unwrap_or_default())];
    let url = ctx.link(Action::SetPrice.path(), &query);
    html! { @if let Some(url) = url { a.button.small href=(url) aria-label={ "Set price of " (visible(name)) } { "Set price" } } }
}

pub(super) fn cell(ctx: &Context, tool: &str, row: &pb::ToolSettings) -> Markup {
    let price = row.price.as_ref();
    let history = price.and(ctx.link(price_history::PATH, &[("item", tool)]));
    let history = html! { @if let Some(url) = history { a href=(url) aria-label={ "Price history of " (visible(tool)) } { "History" } } };
    if row.model.is_some() {
        let rates = price.map_or_else(|| html! { span.muted { "Not set" } }, price_history::rates);
        return html! { (rates) p.subtext { (set_price_link(ctx, tool)) " " (history) } };
    }
    let ((amount, remarks), name) = (price.map(describe).unwrap_or_default(), visible(tool));
    let (absent, remarks) = (if price.is_none() { "Not set" } else { "" }, remarks.join(" · "));
    html! {
        @if Action::SetPrice.is_allowed(ctx) {
            div.price-field {
                input type="text" inputmode="decimal" autocomplete="off" form=(FORM_ID) name={ (ENTERED) (tool) } value=(amount)
                    placeholder=(absent) aria-label={ "Price per call of " (name) };
                input type="hidden" form=(FORM_ID) name={ (SHOWN) (tool) } value=(amount);
                button.button.small form=(FORM_ID) aria-label={ "Save price of " (name) } { "Save" }
            }
        } @else { (amount) span.muted { (absent) } }
        @if price.is_some() { p.subtext { (remarks) " " (history) } }
    }
}

pub(super) fn form(ctx: &Context) -> Markup {
    html! {
        @if Action::SetPrice.is_allowed(ctx) {
            form id=(FORM_ID) method="post" action=(ctx.url(PATH)) {
                input type="hidden" name=(CSRF_FIELD) value=(ctx.session.csrf_token());
                input type="hidden" name=(NONCE_FIELD) value=(random_id());
                (crate::bulk::return_field(ctx))
            }
        }
    }
}

/// Returns the fields that differ from what the page showed, by tool.
fn changed(ctx: &Context) -> BTreeMap<&str, &str> {
    let [mut entered, shown] = [ENTERED, SHOWN].map(|prefix| {
        ctx.form
            .iter()
            .filter_map(|(name, text)| Some((name.strip_prefix(prefix)?, text.trim())))
            .collect::<BTreeMap<_, _>>()
    });
    entered.retain(|tool, text| shown.get(tool).copied().unwrap_or_default() != *text);
    entered
}

pub(super) async fn save(ctx: &Context) -> Outcome {
    let (changed, back) = (changed(ctx), change::return_url(ctx, &ctx.form));
    if changed.is_empty() {
        return Reply::redirect(back, "No price was changed.");
    }
    let mut by_amount: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (tool, text) in &changed {
        let Ok(amount) = parse(text) else {
            return page(ctx, &Rejection::above(StatusCode::BAD_REQUEST, Markup::default()));
        };
        by_amount.entry(amount).or_default().push((*tool).to_owned());
    }
    if by_amount.len() > PAGE_ROWS as usize {
        let advice = format!("Nothing changed. Save at most {PAGE_ROWS} different prices at once.");
        return page(ctx, &Rejection::above(StatusCode::BAD_REQUEST, callout(Tone::Danger, advice)));
    }
    let mut plan = Plan::default();
    plan.planned.warnings = conflicts(ctx, by_amount.values().flatten().cloned().collect()).await?;
    for (amount, tools) in by_amount {
        plan.add(ctx, tools, Change::SetPrice(amount)).await?;
    }
    match plan.save(ctx, "Set price?").await? {
        Step::Saved(saved) => saved.redirect(
            back,
            plan.notice(&format!(
                "{} {}.",
                Action::SetPrice.result(),
                plan.affected(&Vec::from_iter(changed.keys()))
            )),
        ),
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) => page(ctx, &rejection),
    }
}

/// Names the prices that somebody else has changed since the page showed them.
async fn conflicts(ctx: &Context, names: Vec<String>) -> Result<Vec<String>, ConsoleError> {
    let found =
        survey(ctx, pb::SurveyToolsRequest { names, page_size: WINDOW_ROWS, ..Default::default() }).await?;
    let conflict = |row: &pb::ToolSettings| {
        let (tool, (amount, _)) = (&row.tool.as_ref()?.name, describe(row.price.as_ref()?));
        let now = if amount.is_empty() { "a price by usage" } else { &amount };
        (amount != ctx.form.get(&format!("{SHOWN}{tool}"))).then(|| {
            format!("The price of {} was changed to {now} after you opened the page.", visible(tool))
        })
    };
    Ok(found.tools.iter().filter_map(conflict).collect())
}

/// Shows the changed fields again, with their errors.
fn page(ctx: &Context, rejection: &Rejection) -> Outcome {
    let fields = html! {
        @for (tool, text) in changed(ctx) {
            @let shown = format!("{SHOWN}{tool}");
            input type="hidden" name=(shown) value=(ctx.form.get(&shown));
            (Field::text(&format!("{ENTERED}{tool}"), &format!("Price per call of {}", visible(tool)))
                .value(text).hint(HINT).error(&parse(text).err().unwrap_or_default()))
        }
    };
    let content = html! { (rejection.callout) (Card::new("").body(fields)) (change::buttons(ctx, Action::SetPrice, &ctx.form)) };
    change::frame(ctx, Action::SetPrice)
        .status(rejection.status)
        .add(html! { div.narrow.tool-form { (ctx.post_form(PATH, content)) } })
        .reply()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unambiguous_prices_are_read() {
        for (text, amount) in [("$0.05", "0.05"), ("free", "0"), ("0.00", "0"), ("1,250.00 USD", "1250")] {
            assert_eq!(parse(text).as_deref(), Ok(amount));
        }
        for text in ["", "0,05", "1,250", "1.250,5", "5c", "0.05 EUR", "-1"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn small_prices_are_not_rounded() {
        assert_eq!(
            ["2", "0.5", "0.00001"].map(|amount| money("USD", amount)),
            ["$2.00", "$0.50", "$0.00001"]
        );
    }
}
