//! Reports the costs of a period by one or more dimensions, and compares them with another period.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::groups::{CallGroups, GroupResolver};
use only1mcp_domain::limits::{REPORT_DIMENSIONS_MAX, REPORT_GROUPS_DEFAULT, REPORT_GROUPS_MAX};
use only1mcp_domain::model::PeriodKind;
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_proto::admin as pb;
use only1mcp_totals::{
    BasisSums, Breakdown, CostHistory, Dimension, Groups, Listing, Report, Sums, key_values,
};

use super::scope::{self, Scope};
use super::source::PortSource;
use super::{period, session};
use crate::audit::read_record::record_cost_read;
use crate::budgets::accounts::optional_limit;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::progress::Progress;

pub(crate) async fn report(
    core: &Core,
    call: &AdminCall,
    mut message: pb::ReportCostsRequest,
) -> Result<pb::ReportCostsResponse, AdminError> {
    if !message.group_name.is_empty() {
        let dimension = Some(pb::CostGrouping { by: pb::CostDimension::Group.into(), tag: String::new() });
        message.filter.push(pb::CostCondition { dimension, value: message.group_name.clone() });
    }
    let scope = Scope::new(core, call, &message.tenant, message.own, &message.filter)?;
    let view = core.view(call, message.consistency).await?;
    scope.authorize(core, call, &view)?;
    let message = period::resolved(message.clone(), &view, &scope.tenant)?;
    let [first_day, last_day] = period::days(&message).unwrap_or_default();
    let (from, to) = (TimestampMs(message.from_ms), TimestampMs(message.to_ms));
    period::check(from, to)?;
    let resolver = OnceLock::new();
    let groups = || resolver.get_or_init(|| GroupResolver::new(&view.state, &scope.tenant));
    let (by, filter) = (dimensions(&message, &*core.ports.zones, view.now, groups)?, scope.conditions()?);
    let limit = optional_limit("limit", &message.limit)?;
    let query = Breakdown { from, to, by: &by, filter: &filter, limit };
    let compared = message.compare_with.map(|period| comparison(&query, period)).transpose()?;
    let groups_max = rows_max("groups_max", message.groups_max)?;
    let _walk = if call.is_public { &core.own_exports } else { &core.long_reads }.begin()?;
    let source = PortSource { ports: &core.ports, deadline: Some(call.deadline) };
    let history = CostHistory::new(&source, &view.state, &scope.tenant).with_cache(&core.cost_reports);
    let history = history.since(scope.since(call, &view));
    Progress::current().expect_until(to.min(history.now()).0);
    let mut report = add_up(&history, &query, message.by_call_date).await?;
    let unrecorded = Box::pin(groups_unrecorded(&history, &query, message.by_call_date)).await?;
    let mut previous = None;
    if let Some(compared) = &compared {
        Progress::current().expect_until(compared.to.min(history.now()).0);
        let other = add_up(&history, compared, message.by_call_date).await?;
        report.groups.add_missing_from(&other.groups)?;
        report.records += other.records;
        previous = Some(other.groups);
    }
    // The caller may have lost the permission during a long read.
    scope.authorize(core, call, &core.ports.cluster.view())?;
    let text = parameters_text(&message) + &scope.text();
    record_cost_read(core, call, AuditReadKind::CostReport, &scope.tenant, text, report.records)?;
    let listing = report.groups.list(groups_max, by.first().is_some_and(is_calendar))?;
    let mut response = to_wire(&listing, by.len(), previous.as_ref())?;
    for pb::CostGroup { key, then_keys, .. } in &mut response.groups {
        for (key, by) in [key].into_iter().chain(then_keys).zip(&by) {
            if by.is_session() {
                session::reveal(core, &scope.tenant, key);
            } else if by.is_caller_group()
                && let Some(name) = view.state.group_label(&scope.tenant, key)
            {
                response.group_names.insert(key.clone(), name.to_owned());
            }
        }
    }
    let earliest = compared.map_or(from, |compared| compared.from.min(from));
    Ok(pb::ReportCostsResponse {
        read: core.read_info(&view),
        from_ms: message.from_ms,
        to_ms: message.to_ms,
        first_day,
        last_day,
        zone: period::zone_or_utc(&message.zone).to_owned(),
        provisional: period::is_provisional(&view, to),
        expired_before_ms: history.expired_since(earliest).unwrap_or_default().0,
        groups_unrecorded: unrecorded,
        ..response
    })
}

async fn add_up(
    history: &CostHistory<'_, PortSource<'_>>,
    query: &Breakdown<'_>,
    by_call_date: bool,
) -> Result<Report, AdminError> {
    if !history.may_have_corrections() {
        return history.breakdown(query).await;
    }
    let days = Box::pin(history.correction_days(query.from..query.to, query.to)).await?;
    let history =
        if by_call_date { history.by_call_date(days) } else { history.first_prices_by_call_date(days) };
    Box::pin(history.breakdown(query)).await
}

/// Returns the costs that a condition on groups can neither select nor rule out, if there are any.
async fn groups_unrecorded(
    history: &CostHistory<'_, PortSource<'_>>,
    query: &Breakdown<'_>,
    by_call_date: bool,
) -> Result<Option<pb::CostGroup>, AdminError> {
    let (mut filter, mut is_by_group) = (query.filter.to_vec(), false);
    for condition in filter.iter_mut().filter(|one| one.dimension.is_caller_group()) {
        is_by_group |= !condition.value.ends_with(CallGroups::UNRECORDED);
        condition.value = CallGroups::UNRECORDED;
    }
    if !is_by_group {
        return Ok(None);
    }
    let query = Breakdown { by: &[], filter: &filter, ..query.clone() };
    let total = add_up(history, &query, by_call_date).await?.groups.total()?;
    Ok((total.records > 0).then(|| group(&total, None)))
}

/// Parses the number of rows that a request asks for.
pub(super) fn rows_max(field: &str, requested: u32) -> Result<usize, AdminError> {
    match usize::try_from(requested).unwrap_or(usize::MAX) {
        0 => Ok(REPORT_GROUPS_DEFAULT),
        max if max <= REPORT_GROUPS_MAX => Ok(max),
        _ => Err(AdminError::invalid(field, format!("at most {REPORT_GROUPS_MAX}"))),
    }
}

fn is_calendar(dimension: &Dimension<'_>) -> bool {
    matches!(dimension, Dimension::Period { .. })
}

fn dimensions<'a>(
    message: &'a pb::ReportCostsRequest,
    zones: &'a dyn Zones,
    now: TimestampMs,
    groups: impl Fn() -> &'a GroupResolver,
) -> Result<Vec<Dimension<'a>>, AdminError> {
    if message.then_by.len() >= REPORT_DIMENSIONS_MAX {
        return Err(AdminError::invalid("by", format!("has more than {REPORT_DIMENSIONS_MAX} dimensions")));
    }
    let zone = period::zone_or_utc(&message.zone);
    let parse = |(by, tag): (i32, &'a String)| {
        if let Some(dimension) = scope::dimension(by, tag, &groups)? {
            return Ok(dimension);
        }
        let kind = if by == i32::from(pb::CostDimension::Day) { PeriodKind::Day } else { PeriodKind::Month };
        period::containing(zones, zone, kind, now).map(|_| Dimension::Period { zones, zone, kind })
    };
    let further = message.then_by.iter().map(|one| (one.by, &one.tag));
    [(message.by, &message.tag)].into_iter().chain(further).map(parse).collect()
}

/// Returns the same query for another period.
fn comparison<'a>(query: &Breakdown<'a>, period: pb::CostPeriod) -> Result<Breakdown<'a>, AdminError> {
    if period.from_ms >= period.to_ms {
        return Err(AdminError::invalid("compare_with", "must end after it begins"));
    }
    if query.by.iter().any(is_calendar) {
        return Err(AdminError::invalid("compare_with", "cannot be used in a report by day or month"));
    }
    Ok(Breakdown { from: TimestampMs(period.from_ms), to: TimestampMs(period.to_ms), ..query.clone() })
}

/// Describes the report for the audit event that records its reading.
fn parameters_text(message: &pb::ReportCostsRequest) -> String {
    let mut text = format!("from_ms={} to_ms={}", message.from_ms, message.to_ms);
    let further = message.then_by.iter().map(pb::CostGrouping::by);
    let by: Vec<_> = [message.by()].into_iter().chain(further).map(scope::dimension_name).collect();
    let compared = message.compare_with.map(|other| format!("{}..{}", other.from_ms, other.to_ms));
    let (by, compared) = (by.join(","), compared.unwrap_or_default());
    for (name, value) in
        [("by", &by), ("tag", &message.tag), ("limit", &message.limit), ("compare", &compared)]
    {
        if !value.is_empty() {
            text.push_str(&format!(" {name}={value}"));
        }
    }
    text
}

/// Returns a response with the groups of `listing`. A previous cost that is not known stays in that of the rest.
fn to_wire(
    listing: &Listing,
    dimensions: usize,
    previous: Option<&Groups>,
) -> Result<pb::ReportCostsResponse, AdminError> {
    let listed: BTreeSet<&str> = listing.groups.iter().map(|(key, _)| key.as_str()).collect();
    let previous_total = previous.map(Groups::total).transpose()?;
    let previous_rest = previous.map(|all| all.total_without(|key| listed.contains(key))).transpose()?;
    let (mut groups, mut too_many_groups) = (Vec::new(), listing.too_many);
    for (key, sums) in &listing.groups {
        let before = previous.and_then(|previous| previous.sums_of(key));
        too_many_groups |= previous.is_some() && before.is_none();
        let mut values = key_values(key, dimensions).map(str::to_owned);
        let key = values.next().unwrap_or_default();
        groups.push(pb::CostGroup { key, then_keys: values.collect(), ..group(sums, before) });
    }
    Ok(pb::ReportCostsResponse {
        groups,
        rest: listing.rest.map(|rest| group(&rest, previous_rest)),
        rest_groups: listing.rest_groups,
        too_many_groups,
        total: Some(group(&listing.total, previous_total)),
        supports_breakdown: true,
        ..Default::default()
    })
}

pub(crate) fn shares_to_wire(shares: &BasisSums) -> Vec<pb::CostShare> {
    let shares = shares.iter().map(|(basis, share)| pb::CostShare {
        basis: basis.code().to_owned(),
        calls: share.calls(),
        cost: share.cost.to_string(),
    });
    shares.collect()
}

fn group(sums: &Sums, previous: Option<Sums>) -> pb::CostGroup {
    let units = sums.used().map(|(meter, units)| pb::CostUnits { meter: meter.code().to_owned(), units });
    pb::CostGroup {
        records: sums.records,
        cost: sums.cost.to_string(),
        corrected: sums.corrected.to_string(),
        units: units.collect(),
        unpriced_calls: sums.shares.get(CostBasis::Unpriced).calls(),
        shares: shares_to_wire(&sums.shares),
        previous_shares: previous.map(|sums| shares_to_wire(&sums.shares)).unwrap_or_default(),
        previous_cost: previous.map(|sums| sums.cost.to_string()).unwrap_or_default(),
        ..Default::default()
    }
}
