//! The statements of one month. Those of an open month are drafts, which the node computes from its records.

use maud::{Markup, html};
use only1mcp_chargeback::{Month, Statement, StatementShare, sum_shares};
use only1mcp_dashboards::money_text;
use only1mcp_design::{Empty, Stat, Table, Tone, badge, callout, format, icons, stats};
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_text::period::{ReportingCalendar, TimeRange};
use only1mcp_text::visible;
use pb::CostDimension as By;
use pb::statements_response::Part;
use tonic::Status;

use super::actions::DOCUMENTS;
use super::ledger::{Ledger, currency_text, is_complete, month_of_request};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::finance::costs::{Period, Scope};
use crate::finance::money::{above_caveat, amount, with_caveat};
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::widgets::{PAGE_PARAM, ctl_command, deferred, panel};

/// Each page of drafts computes all of them, so pages are long.
const PAGE_STATEMENTS: usize = 200;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let (month, ledger) = (month_of_request(ctx)?, Box::pin(Ledger::load(ctx)).await?);
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(Box::pin(content(ctx, &ledger, month)).await?));
    }
    let page = || Page::new(&month.name()).parent("Statements", ctx.url("statements"));
    let statements = deferred("statements", &ctx.here_with(&[(FRAGMENT_PARAM, "statements")]));
    let open = match ledger.find(month) {
        Some(closed) if is_complete(closed) => {
            let description = html! {
                "Closed on " (format::date(closed.closed_at_ms)) ". Later refunds appear in the month in which they are made."
            };
            return page()
                .badge(badge(Tone::Success, "Closed"))
                .description(description)
                .add(statements)
                .reply();
        }
        Some(_) => {
            let text = "Not all statements of this month are issued yet. If closing was interrupted, close it again.";
            return page().action(close_button(ctx, month, false)).add(callout(Tone::Warning, text)).reply();
        }
        None => ledger.open_months(ctx).await?,
    };
    let has_ended = open.iter().any(|one| one.month == month && one.range.to_ms <= ctx.now_ms);
    let earlier = open.first().map(|first| first.month).filter(|first| *first < month);
    let (note, action) = match earlier {
        _ if open.iter().all(|one| one.month != month) => {
            ("This month cannot be closed.".to_owned(), Markup::default())
        }
        _ if !has_ended => ("The month can be closed when it has ended.".to_owned(), Markup::default()),
        Some(first) if !ledger.closed.is_empty() => {
            (format!("Months are closed in order, and {} comes first.", first.name()), Markup::default())
        }
        _ => (String::new(), close_button(ctx, month, earlier.is_some())),
    };
    page()
        .badge(badge(Tone::Info, "Preview"))
        .description(format!("The statements that closing this month would issue now. {note}"))
        .action(action)
        .add(statements)
        .reply()
}

fn close_button(ctx: &Context, month: Month, skips_earlier: bool) -> Markup {
    let explanation = html! {
        p {
            strong { "This is final. " }
            "A closed month cannot be reopened, and its statements cannot be changed. "
            "Later refunds appear in the month in which they are made."
        }
        @if skips_earlier { (callout(Tone::Warning, "Earlier months have costs too. They cannot be closed after this one.")) }
        (ctl_command(&["statement", "close", &month.to_string(), "--tenant", &ctx.tenant]))
    };
    let question = format!("Close {}?", month.name());
    ctx.confirm(&format!("statements/{month}/close"), "primary", "Close month", &question, explanation)
}

async fn content(ctx: &Context, ledger: &Ledger, month: Month) -> Result<Markup, ConsoleError> {
    let skipped: usize = ctx.query.get(PAGE_PARAM).parse().unwrap_or_default();
    let mut parts = ledger.statements(ctx, month, pb::GetStatementsRequest::default()).await?;
    let (mut summary, mut statements, mut position) = (m::ClosedMonth::default(), Vec::new(), 0);
    while statements.len() < PAGE_STATEMENTS
        && let Some(response) = parts.message().await?
    {
        match response.part {
            Some(Part::Month(month)) => summary = month,
            Some(Part::Statement(one)) => {
                position += 1;
                if position > skipped {
                    statements.push(
                        Statement::parse(&one.content)
                            .map_err(|error| Status::internal(error.to_string()))?,
                    );
                }
            }
            Some(Part::RecordsRead(_)) | None => {}
        }
    }
    if summary.statements == 0 {
        let text = "A cost center gets a statement for each month in which it has calls.";
        return Ok(html! { (panel(Empty::new(icons::LuReceiptText, "No costs in this month", text))) });
    }
    let next = if position < summary.statements as usize { position.to_string() } else { String::new() };
    let scope = Scope::new(Period::between(&ctx.calendar, summary.starts_at_ms, summary.ends_at_ms));
    let zone = statements.first().map_or(ledger.zone(), |first| first.terms.zone.as_str());
    let range = TimeRange { from_ms: summary.starts_at_ms, to_ms: summary.ends_at_ms };
    let days = ReportingCalendar::new(zone, 0).unwrap_or(ReportingCalendar::UTC).describe(range);
    let is_unpriced =
        statements.len() == summary.statements as usize && statements.iter().all(Statement::is_unpriced);
    let all = statements.iter().filter(|_| statements.len() == summary.statements as usize);
    let shares = to_wire(&sum_shares(all).map_err(|error| Status::internal(error.to_string()))?);
    let figures = figures(ctx, &scope, &summary, is_unpriced, &shares);
    let table = table(ctx, month, &scope, &statements, ledger.find(month).is_some());
    Ok(
        html! { p.muted { (days) } (figures) (panel(ctx.list(table).nouns("statement", "statements").total(Some(summary.statements.into())).next(&next))) },
    )
}

fn to_wire(shares: &[StatementShare]) -> Vec<pb::CostShare> {
    let convert = |StatementShare { basis, calls, cost_usd }| pb::CostShare { basis, calls, cost: cost_usd };
    shares.iter().cloned().map(convert).collect()
}

fn figures(
    ctx: &Context,
    scope: &Scope,
    summary: &m::ClosedMonth,
    is_unpriced: bool,
    shares: &[pb::CostShare],
) -> Markup {
    let known = |text: String| if is_unpriced { "Unpriced".to_owned() } else { text };
    let mut terms = match summary.markup_percent.as_str() {
        "" | "0" => "No markup".to_owned(),
        percent => format!("With a markup of {percent}%"),
    };
    if summary.currency != "USD" {
        terms += &format!(", at {} USD per {}", summary.usd_per_unit, summary.currency);
    }
    stats([
        Stat::new("Cost", known(money_text(&summary.cost_usd)))
            .note(Tone::Neutral, with_caveat("The sum of the cost records", shares))
            .link(Some(scope.report_url(ctx, Some(By::CostCenter.into())))),
        Stat::new("Charged", known(currency_text(&summary.currency, &summary.total)))
            .note(Tone::Neutral, terms),
        Stat::new("Statements", format::count(summary.statements))
            .note(Tone::Neutral, "One for each cost center"),
    ])
}

fn table(ctx: &Context, month: Month, scope: &Scope, statements: &[Statement], is_closed: bool) -> Table {
    let mut table = Table::new("Statements")
        .column("Cost center")
        .column("Number")
        .number("Unpriced calls")
        .number("Cost")
        .number("Markup")
        .number("Charged")
        .actions();
    for statement in statements {
        let Statement { cost_center, cost_usd, terms, .. } = statement;
        let name = if cost_center.is_empty() { "No cost center".to_owned() } else { visible(cost_center) };
        let (part, unpriced) = (scope.with(By::CostCenter, cost_center), statement.unpriced_calls());
        let charged = |amount: &str| {
            html! { @if statement.is_unpriced() { "–" } @else { (currency_text(&terms.currency, amount)) } }
        };
        let cost = amount(cost_usd, unpriced, &money_text(cost_usd));
        let documents = DOCUMENTS.iter().filter(|(format, ..)| is_closed || *format != "proof");
        table.push([
            html! {
                a href=(part.report_url(ctx, None)) { bdi { (name) } }
                span.subtext {
                    a href=(part.report_url(ctx, Some(By::Principal.into()))) { "By person" } " · "
                    a href=(part.report_url(ctx, Some(By::Group.into()))) { "By group" } " · "
                    a href=(part.report_url(ctx, Some(By::Session.into()))) { "By session" }
                }
            },
            html! { @if is_closed { span.nowrap { (statement.number) } } @else { span.muted { "Draft" } } },
            html! { @if unpriced > 0 { a.figure href=(part.unpriced_url(ctx)) { (format::count(unpriced)) } } },
            above_caveat(&html! { a.figure href=(part.records_url(ctx)) { (cost) } }, &to_wire(&statement.shares)),
            charged(&statement.markup),
            charged(&statement.total),
            html! {
                @for (format, label, _) in documents {
                    @let query = [("cost_center", cost_center.as_str()), ("format", *format)];
                    a.button.small href=(ctx.url_with(&format!("statements/{month}/download"), &query))
                        aria-label={ "Download " (label) " for " (name) } { (label) }
                }
            },
        ]);
    }
    table
}
