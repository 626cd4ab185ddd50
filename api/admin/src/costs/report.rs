//! Reports the costs of a period by one dimension.

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::limits::{REPORT_GROUPS_DEFAULT, REPORT_GROUPS_MAX};
use only1mcp_domain::model::{PeriodKind, is_tag_key};
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_proto::admin as pb;
use only1mcp_totals::{Attribute, CostHistory, Dimension, Query, Sums};
use pb::CostDimension as By;

use super::period;
use super::source::PortSource;
use crate::audit::read_record::record_cost_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;

pub(crate) async fn report(
    core: &Core,
    call: &AdminCall,
    message: pb::ReportCostsRequest,
) -> Result<pb::ReportCostsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let query = parse_query(&message, &*core.ports.zones, view.now)?;
    let groups_max = match usize::try_from(message.groups_max).unwrap_or(usize::MAX) {
        0 => REPORT_GROUPS_DEFAULT,
        max if max <= REPORT_GROUPS_MAX => max,
        _ => return Err(AdminError::invalid("groups_max", format!("at most {REPORT_GROUPS_MAX}"))),
    };
    let _walk = core.long_reads.begin()?;
    let source = PortSource { ports: &core.ports, deadline: Some(call.deadline) };
    let history = CostHistory::new(&source, &view.state, &tenant);
    let report = history.report(&query).await?;
    let text = parameters_text(&message);
    record_cost_read(core, call, AuditReadKind::CostReport, &tenant, text, report.records)?;
    let listing = report.groups.list(groups_max, matches!(query.by, Dimension::Period { .. }))?;
    Ok(pb::ReportCostsResponse {
        read: core.read_info(&view),
        from_ms: message.from_ms,
        to_ms: message.to_ms,
        groups: listing.groups.into_iter().map(|(key, sums)| group(key, &sums)).collect(),
        rest: listing.rest.map(|rest| group(String::new(), &rest)),
        rest_groups: listing.rest_groups,
        too_many_groups: listing.too_many,
        total: Some(group(String::new(), &listing.total)),
        provisional: period::is_provisional(&view, query.to),
        expired_before_ms: history.expired_since(query.from).unwrap_or_default().0,
    })
}

fn parse_query<'a>(
    message: &'a pb::ReportCostsRequest,
    zones: &'a dyn Zones,
    now: TimestampMs,
) -> Result<Query<'a>, AdminError> {
    let (from, to) = (TimestampMs(message.from_ms), TimestampMs(message.to_ms));
    period::check(from, to)?;
    let by =
        By::try_from(message.by).map_err(|_| AdminError::invalid("by", "is not one of the dimensions"))?;
    let limit = match message.limit.as_str() {
        "" => None,
        text => Some(text.parse().map_err(|error| AdminError::invalid("limit", error))?),
    };
    let tag = message.tag.as_str();
    if (by == By::Tag) != is_tag_key(tag) || (by != By::Tag && !tag.is_empty()) {
        return Err(AdminError::invalid("tag", "names no tag, or the report is by something else"));
    }
    let zone = if message.zone.is_empty() { "UTC" } else { message.zone.as_str() };
    let calendar = |kind| match zones.period(zone, kind, now) {
        Some(_) => Ok(Dimension::Period { zones, zone, kind }),
        None => Err(AdminError::invalid("zone", format!("{zone:?} is not a known time zone"))),
    };
    let by = match by {
        By::Unspecified => Dimension::None,
        By::Kind => Dimension::Kind,
        By::Day => calendar(PeriodKind::Day)?,
        By::Month => calendar(PeriodKind::Month)?,
        By::Tag => Dimension::Tag(tag),
        By::Principal => Dimension::Attribute(Attribute::Principal),
        By::Project => Dimension::Attribute(Attribute::Project),
        By::Tool => Dimension::Attribute(Attribute::Tool),
        By::Upstream => Dimension::Attribute(Attribute::Upstream),
        By::Model => Dimension::Attribute(Attribute::Model),
        By::Provider => Dimension::Attribute(Attribute::Provider),
        By::CostCenter => Dimension::Attribute(Attribute::CostCenter),
        By::RequestType => Dimension::Attribute(Attribute::RequestType),
    };
    Ok(Query { from, to, by, limit })
}

/// Describes the report for the audit event that records its reading.
fn parameters_text(message: &pb::ReportCostsRequest) -> String {
    let mut text = format!("from_ms={} to_ms={}", message.from_ms, message.to_ms);
    let by = message.by().as_str_name().trim_start_matches("COST_DIMENSION_").to_lowercase();
    for (name, value) in [("by", by.as_str()), ("tag", &message.tag), ("limit", &message.limit)] {
        if !value.is_empty() {
            text.push_str(&format!(" {name}={value}"));
        }
    }
    text
}

fn group(key: String, sums: &Sums) -> pb::CostGroup {
    let units =
        sums.units.iter().map(|(meter, units)| pb::CostUnits { meter: meter.code().to_owned(), units });
    pb::CostGroup {
        key,
        records: sums.records,
        cost: sums.cost.to_string(),
        corrected: sums.corrected.to_string(),
        units: units.collect(),
    }
}
