//! Which months of a tenant are closed, and which are open.

use futures_util::future::try_join;
use only1mcp_chargeback::Month;
use only1mcp_client::period::{ReportingCalendar, TimeRange};
use only1mcp_dashboards::money_text;
use only1mcp_proto::model::plain_record::Kind;
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_text::grouped;
use tonic::Streaming;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::costs::{Period, Scope, report};

/// The most open months that are listed.
const MONTHS_MAX: u32 = 1_000;
const RECENT_MONTHS: usize = 12;

pub(super) struct Ledger {
    /// Oldest first. The last one may lack statements, if closing it was interrupted.
    pub(super) closed: Vec<m::ClosedMonth>,
    pub(super) policy: Option<m::StatementPolicy>,
    reporting_zone: String,
}

pub(super) struct OpenMonth {
    pub(super) month: Month,
    pub(super) range: TimeRange,
    pub(super) costs: pb::CostGroup,
}

pub(super) fn is_complete(month: &m::ClosedMonth) -> bool {
    month.part_sizes.iter().map(|size| u64::from(*size)).sum::<u64>() == u64::from(month.statements)
}

/// Returns an amount of a statement, which is rounded already.
pub(super) fn currency_text(currency: &str, amount: &str) -> String {
    if currency == "USD" { money_text(amount) } else { format!("{currency} {}", grouped(amount)) }
}

pub(super) fn month_of_request(ctx: &Context) -> Result<Month, ConsoleError> {
    Month::parse(ctx.params.get("month")).map_err(|_| ConsoleError::NotFound)
}

async fn records(ctx: &Context, kind: &str) -> Result<Vec<Kind>, ConsoleError> {
    let (kind, tenant) = (kind.to_owned(), ctx.tenant.clone());
    let request = pb::ListRecordsRequest { kind, tenant, ..Default::default() };
    let records = ctx.admin.list_all(request).await?;
    let plain = |known: pb::KnownRecord| match known.record?.kind? {
        pb::record::Kind::Plain(plain) => plain.kind,
        _ => None,
    };
    Ok(records.into_iter().filter_map(plain).collect())
}

impl Ledger {
    pub(super) async fn load(ctx: &Context) -> Result<Self, ConsoleError> {
        let (months, policies) =
            try_join(records(ctx, "closed_month"), records(ctx, "statement_policy")).await?;
        let mut ledger =
            Self { closed: Vec::new(), policy: None, reporting_zone: ctx.calendar.zone_name().to_owned() };
        for record in months.into_iter().chain(policies) {
            match record {
                Kind::ClosedMonth(month) => ledger.closed.push(month),
                Kind::StatementPolicy(policy) => ledger.policy = Some(policy),
                _ => {}
            }
        }
        Ok(ledger)
    }

    /// Returns the time zone in which months begin.
    pub(super) fn zone(&self) -> &str {
        self.policy
            .as_ref()
            .map(|policy| policy.zone.as_str())
            .filter(|zone| !zone.is_empty())
            .unwrap_or(&self.reporting_zone)
    }

    pub(super) fn find(&self, month: Month) -> Option<&m::ClosedMonth> {
        self.closed.iter().find(|closed| closed.id == month.to_string())
    }

    /// Returns the months after the last closed one, or else from the first one with costs, up to the current one.
    /// Those with expired records are left out, because they cannot be closed.
    pub(super) async fn open_months(&self, ctx: &Context) -> Result<Vec<OpenMonth>, ConsoleError> {
        let calendar = ReportingCalendar::new(self.zone(), 0)
            .map_err(|error| ConsoleError::Invalid(error.to_string()))?;
        let last = self.closed.last();
        let scope = Scope::new(Period::since(ctx, last.map_or(0, |last| last.ends_at_ms), None));
        let request = scope.request(ctx, &pb::CostDimension::Month.into(), MONTHS_MAX);
        let report = report(ctx, pb::ReportCostsRequest { zone: self.zone().to_owned(), ..request }).await?;
        let month_at = |ms: u64| Month::parse(&calendar.format(ms, "%Y-%m")).ok();
        let first = match last {
            Some(last) => Month::parse(&last.id).ok().map(Month::next),
            None => {
                month_at(report.groups.first().and_then(|group| group.key.parse().ok()).unwrap_or(ctx.now_ms))
            }
        };
        let months = std::iter::successors(first, |month| Some(month.next())).map_while(|month| {
            let range = calendar.parse(&month.to_string(), ctx.now_ms).ok()?;
            let costs = report.groups.iter().find(|group| group.key == range.from_ms.to_string());
            let none = || pb::CostGroup { cost: "0".to_owned(), ..Default::default() };
            (range.from_ms <= ctx.now_ms).then(|| OpenMonth {
                month,
                range,
                costs: costs.cloned().unwrap_or_else(none),
            })
        });
        Ok(months.filter(|open| open.range.from_ms >= report.expired_before_ms).collect())
    }

    /// Returns the costs of the latest closed months, or none if their records cannot be read now.
    pub(super) async fn closed_costs(&self, ctx: &Context) -> Vec<pb::CostGroup> {
        let first = self.closed.get(self.closed.len().saturating_sub(RECENT_MONTHS));
        let Some((first, last)) = first.zip(self.closed.last()) else { return Vec::new() };
        let scope = Scope::new(Period::between(&ctx.calendar, first.starts_at_ms, last.ends_at_ms));
        let request = scope.request(ctx, &pb::CostDimension::Month.into(), MONTHS_MAX);
        let report = report(ctx, pb::ReportCostsRequest { zone: self.zone().to_owned(), ..request }).await;
        report.map(|report| report.groups).unwrap_or_default()
    }

    /// Requests the statements of a month: those that were issued, or else drafts.
    pub(super) async fn statements(
        &self,
        ctx: &Context,
        month: Month,
        request: pb::GetStatementsRequest,
    ) -> Result<Streaming<pb::StatementsResponse>, ConsoleError> {
        let request =
            pb::GetStatementsRequest { tenant: ctx.tenant.clone(), month: month.to_string(), ..request };
        Ok(match self.find(month) {
            Some(_closed) => ctx.admin.call(request).await?,
            None => ctx.admin.call(pb::PreviewMonthRequest(request)).await?,
        })
    }
}
