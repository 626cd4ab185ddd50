//! Refunds, reprices, reassigns or restores the records of a scope: a preview, and the form that posts exactly that.

use maud::{Markup, html};
use only1mcp_dashboards::MoneyColumn;
use only1mcp_design::{Card, Empty, Field, Stat, Table, format, icons, stats};
use only1mcp_proto::admin as pb;
use pb::CostRepair;
use tonic::Status;

use super::REPAIR;
use super::controls::{controls, expiry_note, invalid_period, page};
use super::dimension::Dimension;
use super::period::Period;
use super::scope::Scope;
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::reply::{Outcome, Reply};
use crate::widgets::{deferred, panel};

/// Each with its name in URLs and its label.
const ACTIONS: [(&str, &str, CostRepair); 4] = [
    ("reprice", "Reprice at the prices of their time", CostRepair::Reprice),
    ("reassign", "Move to another cost center", CostRepair::Reassign),
    ("refund", "Refund in full", CostRepair::Refund),
    ("restore", "Restore the first charge", CostRepair::Restore),
];
/// In the form, it precedes the name of each filtered dimension.
const FILTER_PREFIX: &str = "where.";

/// The cost center of a reassignment.
const TARGET: &str = "to_cost_center";

fn target(action: &str, text: &str) -> Option<String> {
    (action == "reassign" && !text.trim().is_empty()).then(|| text.trim().to_owned())
}

fn action_named(name: &str) -> CostRepair {
    ACTIONS.iter().find(|(known, ..)| *known == name).map_or(CostRepair::Unspecified, |(.., action)| *action)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let scope = match Period::of_request(ctx) {
        Ok(period) => Scope::filtered_as(ctx, period),
        Err(error) => return invalid_period(ctx, &error),
    };
    let name = Some(ctx.query.get("repair"))
        .filter(|name| action_named(name) != CostRepair::Unspecified)
        .unwrap_or("reprice");
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(Box::pin(preview(ctx, &scope, name)).await?));
    }
    let choice =
        Field::select("repair", "Correction", ACTIONS.map(|(name, label, _)| (name, label))).value(name);
    let target = Field::text(TARGET, "To cost center")
        .value(ctx.query.get(TARGET))
        .hint("Empty: the one that each caller has now.");
    let controls = controls(ctx, &scope, html! { (choice) @if name == "reassign" { (target) } }).await;
    let preview = deferred("the preview", &ctx.here_with(&[(FRAGMENT_PARAM, "preview")]));
    page(ctx, Some(&scope)).add(controls).add(preview).reply()
}

async fn send(
    ctx: &Context,
    request: pb::RepairCostsRequest,
) -> Result<pb::RepairCostsResponse, ConsoleError> {
    let request = pb::RepairCostsRequest { tenant: ctx.tenant.clone(), ..request };
    let mut parts = ctx.admin.call(request.clone()).await?;
    while let Some(part) = parts.message().await? {
        if part.done {
            return Ok(part);
        }
    }
    Err(Status::unavailable("the request was interrupted, and repeating it is safe").into())
}

fn exact(usd: &str) -> String {
    MoneyColumn::exact([usd]).text(usd)
}

async fn preview(ctx: &Context, scope: &Scope, name: &str) -> Result<Markup, ConsoleError> {
    if !scope.budget.is_empty() {
        let text = "Corrections apply to calls, whichever budgets counted them. Remove the budget filter.";
        return Ok(html! { (panel(Empty::new(icons::LuSearch, "Choose other filters", text))) });
    }
    let (from_ms, to_ms) = (scope.period.range.from_ms, scope.period.range.to_ms);
    let (action, filter) = (action_named(name).into(), scope.conditions());
    let cost_center = target(name, ctx.query.get(TARGET));
    let response = send(
        ctx,
        pb::RepairCostsRequest { action, from_ms, to_ms, filter, cost_center, ..Default::default() },
    )
    .await?;
    let summary = response.preview.unwrap_or_default();
    let records = format::quantity(summary.records, "record", "records");
    let fields = html! {
        p { "This changes costs by " (exact(&summary.difference)) ". Each correction goes on the statement of its call, or on this month’s if that one is closed." }
        input type="hidden" name="repair" value=(name);
        input type="hidden" name=(TARGET) value=(ctx.query.get(TARGET));
        input type="hidden" name="from_ms" value=(from_ms);
        input type="hidden" name="to_ms" value=(to_ms);
        input type="hidden" name="preview" value=(response.preview_token);
        @for (dimension, value) in &scope.filter { input type="hidden" name={ (FILTER_PREFIX) (dimension.name()) } value=(value); }
        (Field::text("reason", "Reason").hint("For the audit trail.").required())
    };
    let figures = stats([
        Stat::new(&format!("Records to {name}"), format::count(summary.records)),
        Stat::new("Cost now", exact(&summary.cost_before)),
        Stat::new("Cost afterward", exact(&summary.cost_after)),
        Stat::new("Difference", exact(&summary.difference)),
    ]);
    let mut skipped = Table::new("Skipped records").column("Reason").column("Example").number("Records");
    for one in &summary.skipped {
        skipped.push([
            html! { code { (one.reason) } span.subtext { (one.explanation) } },
            html! { code { (one.example) } },
            html! { (format::count(one.records)) },
        ]);
    }
    let mut moves = Table::new("Moves").column("From").column("To").number("Records").number("Cost");
    let owner = |cost_center: &str, team: &str| {
        html! {
            @if cost_center.is_empty() { "Unallocated" } @else { (cost_center) }
            @if !team.is_empty() { span.subtext { "Team " (team) } }
        }
    };
    for one in &summary.moves {
        let (from, to) = (owner(&one.from_cost_center, &one.from_team), owner(&one.cost_center, &one.team));
        moves.push([from, to, html! { (format::count(one.records)) }, html! { (exact(&one.cost)) }]);
    }
    let hint = "To narrow the selection, select a figure in the overview and return to this tab.";
    Ok(html! {
        div.stack {
            @if summary.records == 0 {
                (panel(Empty::new(icons::LuCircleCheck, &format!("Nothing to {name}"), "No record in this selection would change.")))
            } @else {
                (figures)
                @if !summary.moves.is_empty() { (Card::new("Moves").flush(moves)) }
                p.muted { "Preview for " (scope.period.label()) ". " (hint) }
                div.actions { (ctx.confirm(REPAIR, "danger", "Post corrections", &format!("Correct {records}?"), fields)) }
            }
            @if !summary.skipped.is_empty() { (Card::new("Skipped").flush(skipped)) }
            (expiry_note(response.expired_before_ms))
        }
    })
}

/// A preview can be posted only once, so this needs no command id.
pub(super) async fn post(ctx: &Context) -> Outcome {
    let form = &ctx.form;
    let (Ok(from_ms), Ok(to_ms), false) = (
        form.get("from_ms").parse::<u64>(),
        form.get("to_ms").parse::<u64>(),
        form.get("preview").is_empty(),
    ) else {
        return Err(ConsoleError::Invalid("The form names no preview. Open the preview again.".to_owned()));
    };
    let filter = form
        .iter()
        .filter_map(|(name, value)| {
            let dimension =
                Dimension::parse(name.strip_prefix(FILTER_PREFIX)?).map(|dimension| dimension.grouping());
            Some(pb::CostCondition { dimension, value: value.to_owned() })
        })
        .collect();
    let request = pb::RepairCostsRequest {
        action: action_named(form.get("repair")).into(),
        from_ms,
        to_ms,
        filter,
        post: true,
        cost_center: target(form.get("repair"), form.get(TARGET)),
        preview_token: form.get("preview").to_owned(),
        reason: form.get("reason").to_owned(),
        ..Default::default()
    };
    let posted = Box::pin(send(ctx, request)).await?.posted.unwrap_or_default();
    let notice = format!(
        "Corrected {}, by {}.",
        format::quantity(posted.records, "record", "records"),
        exact(&posted.difference)
    );
    Reply::redirect(ctx.url_with(super::RECORDS, &[("kind", "correction")]), notice)
}
