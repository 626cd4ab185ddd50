//! Tries stored inspection rules on a sample. The sample is posted, so that it stays out of URLs and logs.

use maud::{Markup, html};
use only1mcp_client::inspection::{EXEMPTION_KIND, Trial, TrialOutcome, TrialResult, exemption_of};
use only1mcp_design::{Card, Field, Tone, callout, code_block};
use only1mcp_domain::model::{InspectedCalls, InspectionRule, Place};
use only1mcp_text::visible;
use tokio::sync::Semaphore;

use super::findings;
use super::inspection_rules::{KIND, decode, fetch_all, page};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::reply::Outcome;
use crate::widgets::ctl_command;

/// Of the sample and the schema together.
const INPUT_BYTES_MAX: usize = 1 << 20;

/// Whoever may read rules can start a trial, and it shares the node's CPUs with calls.
static TRIALS: Semaphore = Semaphore::const_new(2);

pub(super) async fn show(ctx: &Context) -> Outcome {
    let mut rules = decode(fetch_all(ctx, KIND).await?)?;
    let is_posted = ctx.form.iter().next().is_some();
    let given = if is_posted { &ctx.form } else { &ctx.query };
    let (rule, place) = (given.get("rule"), Place::parse(given.get("place")).unwrap_or(Place::Arguments));
    let page = page(ctx).add(form(ctx, &rules, rule, place));
    if !is_posted {
        return page.reply();
    }
    rules.retain(|one| (rule.is_empty() && one.covers(InspectedCalls::Mcp)) || one.id.as_str() == rule);
    let all: Vec<_> = fetch_all(ctx, EXEMPTION_KIND).await?.into_iter().filter_map(exemption_of).collect();
    let (tool, now_ms) = (Some(ctx.form.get("tool").to_owned()).filter(|tool| !tool.is_empty()), ctx.now_ms);
    let exempt = move |trial: Trial| trial.exempting(&all, tool.as_deref(), now_ms);
    match run(rules, exempt, place, ctx.form.raw("sample"), ctx.form.get("schema")).await {
        Ok((result, omissions)) => {
            page.add(verdict(&result, place, &omissions)).add(findings::card(ctx, &result.findings)).reply()
        }
        Err(error) => page.status(error.status()).add(error.callout()).reply(),
    }
}

fn form(ctx: &Context, rules: &[InspectionRule], rule: &str, place: Place) -> Card {
    let ids = rules.iter().map(|rule| (rule.id.as_str(), rule.id.as_str()));
    let places = Place::ALL.iter().map(|place| (place.name(), place.name()));
    let schema = ctx.form.raw("schema");
    let mut command = vec!["inspection", "try", "--tenant", ctx.tenant.as_str(), "--place", place.name()];
    command.extend(["--rule", rule].into_iter().filter(|_| !rule.is_empty()));
    let fields = html! {
        (Field::select("rule", "Rule", [("", "All rules for MCP calls")].into_iter().chain(ids)).value(rule)
            .hint("The tools and roles of a rule are ignored."))
        (Field::select("place", "Part of the call", places).value(place.name()))
        (Field::text("tool", "Tool").value(ctx.form.get("tool")).hint("Also applies the exemptions that are limited to this tool."))
        (Field::text_area("sample", "Sample", 6).code().sensitive().required().value(ctx.form.raw("sample"))
            .hint("A text, or a JSON object. It is not stored, and reaches no upstream or checker."))
        details open[!schema.is_empty()] {
            summary { "Input schema" }
            (Field::text_area("schema", "The tool's input schema, as JSON", 6).code().value(schema))
        }
        div.actions { button.button.primary { "Try" } }
    };
    Card::new("").body(html! { (ctx.post_form("protection/try", fields)) (ctl_command(&command)) })
}

/// Compiling rules can take milliseconds, so it runs on another thread.
async fn run(
    rules: Vec<InspectionRule>,
    exempt: impl FnOnce(Trial) -> Result<Trial, String> + Send + 'static,
    place: Place,
    sample: &str,
    schema: &str,
) -> Result<(TrialResult, Vec<String>), ConsoleError> {
    if !rules.iter().any(|rule| rule.inspects(place)) {
        return Err(ConsoleError::Invalid(format!(
            "No such rule inspects {}. Choose another rule or part.",
            place.name()
        )));
    }
    if sample.len() + schema.len() > INPUT_BYTES_MAX {
        let advice = "The sample and the schema have more than 1 MiB. Shorten them, or use the command line.";
        return Err(ConsoleError::Invalid(advice.to_owned()));
    }
    let (sample, schema) = (sample.replace("\r\n", "\n"), schema.to_owned());
    let permit = TRIALS.acquire().await.ok();
    let work = move || {
        // The work continues if the browser disconnects, so it holds the permit.
        let _permit = permit;
        let trial = Trial::new(rules, place, Some(schema.as_str()).filter(|schema| !schema.is_empty()))?;
        let trial = exempt(trial)?;
        Ok::<_, String>((trial.run(&sample), trial.omissions()))
    };
    let tried =
        tokio::task::spawn_blocking(work).await.unwrap_or_else(|_| Err("it was interrupted".to_owned()));
    tried.map_err(|why| ConsoleError::Invalid(format!("The trial failed: {why}.")))
}

fn verdict(result: &TrialResult, place: Place, omissions: &[String]) -> Markup {
    let (tone, sentence) = match (result.outcome, place) {
        (TrialOutcome::Passed, _) => (Tone::Success, "Nothing was found. The sample passes unchanged."),
        (TrialOutcome::Observed, _) => {
            (Tone::Info, "The sample passes unchanged, and the findings are recorded.")
        }
        (TrialOutcome::NotChecked, _) => (Tone::Warning, "The sample passes, but was not fully checked."),
        (TrialOutcome::Masked, _) => (Tone::Info, "The sample passes with parts of it masked."),
        (TrialOutcome::NeedsApproval, _) => (Tone::Warning, "The call waits for an approval."),
        (TrialOutcome::Refused, Place::Arguments) => (Tone::Danger, "The call is refused."),
        (TrialOutcome::Refused, _) => (Tone::Danger, "The message is withheld from the client."),
    };
    let text = html! {
        strong { (sentence) }
        @if let Some(objection) = &result.objection { span.subtext { (objection.rule.as_str()) ": " (visible(&objection.detail)) } }
        @for omission in omissions { span.subtext { "Not tried in full, " (omission) "." } }
    };
    let masked = result.masked.as_ref().filter(|_| result.outcome != TrialOutcome::Refused);
    html! { div.stack { (callout(tone, text)) @if let Some(masked) = masked { (code_block("After masking", masked)) } } }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{RecordId, TenantId};
    use only1mcp_domain::model::Glob;

    use super::*;

    #[tokio::test]
    async fn sample_is_bounded() {
        let rule = InspectionRule {
            patterns: vec!["hush".to_owned()],
            ..InspectionRule::new(TenantId::system(), RecordId::new("r").unwrap(), Glob::new("*").unwrap())
        };
        for (bytes, is_tried) in [(INPUT_BYTES_MAX, true), (INPUT_BYTES_MAX + 1, false)] {
            let tried = run(vec![rule.clone()], Ok, Place::Arguments, &"a".repeat(bytes), "").await;
            assert_eq!(tried.is_ok(), is_tried, "{bytes}");
        }
    }
}
