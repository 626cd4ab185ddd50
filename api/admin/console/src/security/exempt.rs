//! The form that exempts a finding or a value. A value is only posted, and never shown again.

use maud::{Markup, html};
use only1mcp_client::inspection::{decode_rule, exemption_request, scope_of};
use only1mcp_design::{Card, Field, Tone, callout};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{Glob, InspectionExemption, InspectionRule};
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::exemptions;
use super::inspection_rules::{KIND, fetch_all, is_built_in};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::Params;
use crate::reply::{Outcome, Reply};
use crate::widgets::random_id;

pub(super) const PATH: &str = "protection/exempt";
const EXPIRIES: [(&str, &str); 6] = [
    ("", "Never"),
    ("1", "In 1 day"),
    ("7", "In 7 days"),
    ("30", "In 30 days"),
    ("90", "In 90 days"),
    ("365", "In 1 year"),
];
/// The parameters that identify a finding.
const FINDING_FIELDS: [&str; 5] = ["rule", "tool", "place", "kind", "pointer"];

/// The link to the form; nothing if the finding cannot be exempted, or not by the caller.
pub(super) fn button(ctx: &Context, item: &str, finding: &Finding) -> Markup {
    let Finding { rule, place, kind, pointer, .. } = finding;
    let is_possible = InspectionExemption::obstacle(kind).is_none() && !is_built_in(finding);
    let query = if Glob::new(item).is_ok_and(|tool| tool.is_exact()) {
        FINDING_FIELDS
            .into_iter()
            .zip([rule.as_str(), item, place.name(), kind.as_str(), pointer.as_str()])
            .collect()
    } else {
        vec![("rule", rule.as_str())]
    };
    html! { @if let Some(url) = ctx.link(PATH, &query).filter(|_| is_possible) {
        a.button.small href=(url) aria-label={ "Exempt: " (visible(kind)) } { "Exempt" }
    } }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    page(&ctx.query, ctx).add(form(ctx, &ctx.query).await?).reply()
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    match Box::pin(store(ctx)).await {
        Ok(()) => Reply::redirect(ctx.url(exemptions::PATH), "The exemption is saved."),
        Err(error) => {
            let form = form(ctx, &ctx.form).await?;
            page(&ctx.form, ctx).status(error.status()).add(error.callout()).add(form).reply()
        }
    }
}

async fn store(ctx: &Context) -> Result<(), ConsoleError> {
    let given = &ctx.form;
    if !is_finding(given) && given.get("value").is_empty() {
        return Err(ConsoleError::Invalid("Enter the value to exempt.".to_owned()));
    }
    let days = Some(given.get("days")).filter(|days| !days.is_empty()).map(str::parse::<u16>).transpose();
    let days = days.map_err(|_| ConsoleError::Invalid("Choose when the exemption expires.".to_owned()))?;
    // Counted from when the form was opened, so that submitting it again is the same request. INVARIANT: P8
    let opened_ms = given.get("opened").parse().unwrap_or(ctx.now_ms);
    let exemption = m::InspectionExemption {
        tenant: ctx.tenant.clone(),
        id: given.get("id").to_owned(),
        value: given.get("value").to_owned(),
        reason: given.get("reason").to_owned(),
        expires_at_ms: days.map(|days| u64::saturating_add(opened_ms, u64::from(days) * DAY_MS)),
        ..target(given)
    };
    let request =
        exemption_request(exemption, Some(pb::WriteOptions { if_revision: Some(0), ..ctx.write_options() }));
    ctx.admin.call(request).await?;
    Ok(())
}

fn is_finding(given: &Params) -> bool {
    !given.get("kind").is_empty()
}

fn target(given: &Params) -> m::InspectionExemption {
    let [rule, tool, place, kind, pointer] = FINDING_FIELDS.map(|name| given.get(name).to_owned());
    let tools = if tool.is_empty() { "*".to_owned() } else { tool };
    let place = Some(place).filter(|place| !place.is_empty());
    m::InspectionExemption { rule, tools, place, kind, pointer, ..Default::default() }
}

fn page(given: &Params, ctx: &Context) -> Page {
    Page::new(if is_finding(given) { "Exempt a finding" } else { "Exempt a value" })
        .parent("Exemptions", ctx.url(exemptions::PATH))
}

async fn form(ctx: &Context, given: &Params) -> Result<Card, ConsoleError> {
    let subject =
        if is_finding(given) { finding_fields(ctx, given) } else { value_fields(ctx, given).await? };
    let fields = html! {
        input type="hidden" name="id" value=(format!("exempt-{:.10}", random_id()));
        input type="hidden" name="opened" value=(ctx.now_ms);
        (subject)
        (Field::text("reason", "Reason").required().value(ctx.form.get("reason"))
            .hint("Why this is harmless. It goes into the audit trail, so do not quote the value."))
        (Field::select("days", "Expires", EXPIRIES).value(given.get("days")))
        div.actions { button.button.primary { "Exempt" } }
    };
    Ok(Card::new("").body(ctx.post_form(PATH, fields)))
}

fn finding_fields(ctx: &Context, given: &Params) -> Markup {
    let target = target(given);
    let is_whole_text = ["", "/content/*/text", "/contents/*/text"].contains(&target.pointer.as_str());
    let effect = html! {
        "The rule " code { (visible(&target.rule)) } " will ignore " strong { (visible(&scope_of(&target))) }
        ", for all callers and whatever the value. It will record no finding for them."
        @if is_whole_text { " This covers the whole text, not one field of it." }
    };
    let for_value = ctx.url_with(PATH, &[("rule", target.rule.as_str()), ("tool", target.tools.as_str())]);
    html! {
        @for name in FINDING_FIELDS { input type="hidden" name=(name) value=(given.get(name)); }
        (callout(Tone::Warning, effect))
        div.actions { a.button.small href=(for_value) { "Exempt only one value" } }
    }
}

async fn value_fields(ctx: &Context, given: &Params) -> Result<Markup, ConsoleError> {
    let rules = fetch_all(ctx, KIND).await?.into_iter().filter_map(decode_rule).flatten();
    let ids =
        rules.filter(InspectionRule::scans_values).map(|rule| (rule.id.to_string(), rule.id.to_string()));
    Ok(html! {
        (Field::select("rule", "Rule", ids).value(given.get("rule")))
        (Field::text_area("value", "Value", 2).code().sensitive().required()
            .hint("The whole text that the rule matches. Only this value passes. It is stored as a salted digest, and cannot be shown again."))
        (Field::text("tool", "Tools").value(&target(given).tools).hint("A tool, or a pattern such as crm__*."))
    })
}
