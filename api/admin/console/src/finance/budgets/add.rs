//! Adds a budget, with pickers for its scope. Advanced has the remaining fields.

use futures_util::future::join_all;
use maud::{Markup, html};
use only1mcp_design::{Card, Field};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{BudgetScope, Dimension, Measure, PeriodKind};

use crate::context::Context;
use crate::page::Page;
use crate::records::suggestions;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::task::{self, Step, Task};

pub(super) const PATH: &str = "add-budget";

/// The value in the form, its label and its meaning. The first is the default.
type Choices<T> = [(&'static str, &'static str, T)];

const MEASURES: &Choices<Measure> = &[
    ("cost", "US dollars", Measure::Cost),
    ("calls", "Calls", Measure::Calls),
    ("tokens", "Tokens", Measure::Tokens),
];
const PERIODS: &Choices<PeriodKind> = &[
    ("monthly", "Month", PeriodKind::Month),
    ("daily", "Day", PeriodKind::Day),
    ("weekly", "Week", PeriodKind::Week),
    ("quarterly", "Quarter", PeriodKind::Quarter),
    ("yearly", "Year", PeriodKind::Year),
];
const SHARES: &Choices<Option<Dimension>> = &[
    ("", "Everybody together", None),
    ("per-person", "Each person or service account", Some(Dimension::Principal)),
    ("per-group", "Each group", Some(Dimension::Group)),
    ("per-team", "Each team", Some(Dimension::Team)),
    ("per-key", "Each API key", Some(Dimension::Key)),
    ("per-project", "Each project", Some(Dimension::Project)),
    ("per-cost-center", "Each cost center", Some(Dimension::CostCenter)),
    ("per-server", "Each upstream", Some(Dimension::Upstream)),
];
const IS_SOFT: &Choices<bool> =
    &[("", "Refuse further calls (hard)", false), ("soft", "Only report it (soft)", true)];
/// The fields of the scope that have suggestions, with their labels and hints.
const PICKERS: [(&str, &str, &str); 6] = [
    ("group", "Group", "The id or name of a group. Of several amounts for each person, the highest applies."),
    ("team", "Team", ""),
    ("cost_center", "Cost center", ""),
    ("upstream", "Upstream or model provider", ""),
    ("tool", "Tool or model", ""),
    ("project", "Project", "Calls that name it, and those of people who have no other project."),
];
const API_FIELDS: [(&str, &str); 12] = [
    ("scope.group", "group"),
    ("scope.team", "team"),
    ("scope.key", "key"),
    ("amount", "amount"),
    ("budget.amount", "amount"),
    ("description", "name"),
    ("principal", "person"),
    ("scope.principal", "person"),
    ("scope.upstream", "upstream"),
    ("scope.tools", "tool"),
    ("scope.project", "project"),
    ("scope.cost_center", "cost_center"),
];

fn select<T>(ctx: &Context, name: &str, label: &str, choices: &Choices<T>) -> Field {
    Field::select(name, label, choices.iter().map(|(value, text, _)| (*value, *text)))
        .value(ctx.form.get(name))
}

fn chosen<T: Copy>(
    ctx: &Context,
    name: &'static str,
    choices: &Choices<T>,
) -> Result<(&'static str, T), Rejection> {
    let typed = ctx.form.get(name);
    let found = choices.iter().find(|(value, ..)| typed.is_empty() || *value == typed);
    found
        .map(|(value, _, meaning)| (*value, *meaning))
        .ok_or_else(|| Rejection::at(name, "Choose one of the options."))
}

async fn fields(ctx: &Context, rejection: &Rejection) -> Markup {
    let text = |name: &str, label: &str| {
        Field::text(name, label).value(ctx.form.get(name)).error(rejection.error(name))
    };
    let lists = join_all(PICKERS.map(|(kind, ..)| suggestions(ctx, kind))).await;
    let is_scoped = PICKERS
        .iter()
        .map(|(name, ..)| *name)
        .chain(["person", "key"])
        .any(|name| !ctx.form.get(name).is_empty());
    html! {
        (rejection.callout)
        (task::suffix_field())
        div.fields {
            (text("amount", "Amount").required())
            (select(ctx, "measure", "Unit", MEASURES).error(rejection.error("measure")))
            (select(ctx, "period", "Period", PERIODS).error(rejection.error("period")))
            (select(ctx, "per", "Applies to", SHARES).error(rejection.error("per")))
            (select(ctx, "mode", "When it is used up", IS_SOFT).error(rejection.error("mode")))
            (text("name", "Name").hint("Optional."))
        }
        details open[is_scoped] {
            summary { "Count only some calls" }
            div.fields {
                @for ((name, label, hint), known) in PICKERS.into_iter().zip(lists) {
                    (text(name, label).placeholder("Any").hint(hint).suggestions(known))
                }
                (text("person", "Person").placeholder("Anybody").hint("An email address, or the ID of a service account."))
                (text("key", "API key").placeholder("Any").hint("The ID of a key. The keys that replace it count too."))
            }
        }
        p.field-hint {
            "Money and tokens that were already spent in this period count. Periods follow the tenant's time zone; others are under "
            (ctx.anchor("records/budget", "Advanced")) "."
        }
        div.actions {
            button.button.primary { "Create budget" }
            (ctx.link_button("budgets", "", "Cancel"))
        }
    }
}

async fn page(ctx: &Context, rejection: Rejection) -> Outcome {
    let form = ctx.post_form(PATH, Box::pin(fields(ctx, &rejection)).await);
    let mut page = Page::new("Add a budget").status(rejection.status);
    if let Some(url) = ctx.link("budgets", &[]) {
        page = page.parent("Budgets", url);
    }
    page.description("Limit what calls may cost in each period. If the budget would stop anybody right away, you are asked first.")
        .add(html! { div.narrow { (Card::new("").body(form)) } })
        .reply()
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    page(ctx, Rejection::default()).await
}

/// Returns the budget, with the words for its id as `id`.
fn read_form(ctx: &Context) -> Result<pb::Budget, Rejection> {
    let given = |name: &str| Some(ctx.form.get(name).to_owned()).filter(|text| !text.is_empty());
    let amount = task::amount(ctx.form.get("amount")).map_err(|why| Rejection::at("amount", why))?;
    if amount.is_zero() {
        return Err(Rejection::at("amount", "Enter an amount above zero."));
    }
    let ((unit, measure), (every, period)) =
        (chosen(ctx, "measure", MEASURES)?, chosen(ctx, "period", PERIODS)?);
    let ((each, per), (_, soft)) = (chosen(ctx, "per", SHARES)?, chosen(ctx, "mode", IS_SOFT)?);
    // An id stays in the audit trail, so it never contains the person.
    let subject = PICKERS.iter().find_map(|(name, ..)| given(name)).unwrap_or_default();
    let scope = BudgetScope {
        project: given("project"),
        principal: given("person"),
        tools: given("tool"),
        upstream: given("upstream"),
        model: None,
        cost_center: given("cost_center"),
        group: given("group"),
        team: given("team"),
        key: given("key"),
    };
    Ok(pb::Budget {
        tenant: ctx.tenant.clone(),
        id: given("name")
            .filter(|_| scope.principal.is_none())
            .unwrap_or_else(|| format!("{subject} {every} {unit} {each}").trim().to_owned()),
        description: given("name").unwrap_or_default(),
        scope: Some(scope),
        per: per.map(i32::from),
        measure: measure.into(),
        period: period.into(),
        amount: amount.normalize().to_string(),
        soft,
        ..Default::default()
    })
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let budget = match read_form(ctx) {
        Ok(budget) => budget,
        Err(rejection) => return page(ctx, rejection).await,
    };
    // Usage outlives a deleted budget, and a new one with the same id would inherit it.
    let name = format!("{} {}", budget.id, task::suffix(ctx));
    let id = Box::pin(task::free_id(ctx, "budget", &name)).await?;
    let mut task = Task::new(ctx, "Create the budget?");
    task.create(pb::record::Kind::Budget(pb::Budget { id, ..budget }));
    match task.save(&API_FIELDS).await? {
        Step::Saved(saved) => {
            saved.redirect(ctx.link("budgets", &[]).unwrap_or_else(|| ctx.url("")), "The budget was created.")
        }
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) => page(ctx, rejection).await,
    }
}
