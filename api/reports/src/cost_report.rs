//! Turns a cost report into a CSV file, and summarizes reports and exports.

use std::fmt::Write as _;

use jiff::tz::TimeZone;
use only1mcp_cluster::ReportFile;
use only1mcp_dashboards::money_text;
use only1mcp_domain::model::is_tag_key;
use only1mcp_domain::price::Meter;
use only1mcp_files::values::time_text;
use only1mcp_proto::admin as pb;
use only1mcp_text::{csv_field, visible};
use pb::CostDimension;

use crate::calendar::local;
use crate::parts::media_type;

/// The groups that a summary lists.
const SUMMARY_GROUPS: usize = 10;
const ENUM_PREFIX: &str = "COST_DIMENSION_";

/// Parses the name of a dimension, such as `cost-center` or `tag:team`. Returns it with the key of the tag.
/// Errors: the known names.
pub fn dimension(name: &str) -> Result<(CostDimension, &str), String> {
    if let Some(key) = name.strip_prefix("tag:").filter(|key| is_tag_key(key)) {
        return Ok((CostDimension::Tag, key));
    }
    let all = (1..).map_while(|number: i32| CostDimension::try_from(number).ok());
    let named = all
        .filter(|by| *by != CostDimension::Tag)
        .map(|by| (by, by.as_str_name().trim_start_matches(ENUM_PREFIX).to_lowercase().replace('_', "-")));
    let (dimensions, names): (Vec<_>, Vec<_>) = named.unzip();
    let found = dimensions.into_iter().zip(&names).find(|(_, known)| **known == name.replace('_', "-"));
    found
        .map(|(by, _)| (by, ""))
        .ok_or_else(|| format!("{name:?} is not one of {}, tag:KEY", names.join(", ")))
}

pub fn export_summary(total_usd: &str, records: u64) -> String {
    format!("Total: {}\nCost records: {records}\n", money_text(total_usd))
}

/// Returns the sentences that say why the sums of a period are incomplete, if they are.
pub fn caveats(is_open: bool, expired_before_ms: u64) -> String {
    let open = is_open.then(|| "\nThe period has not ended yet.\n".to_owned());
    let expired = (expired_before_ms > 0).then(|| {
        format!(
            "\nCost records from before {} have expired and are not included.\n",
            time_text(expired_before_ms)
        )
    });
    open.into_iter().chain(expired).collect()
}

pub struct CostReport<'r> {
    /// The name of the dimension.
    pub by: &'r str,
    pub zone: &'r TimeZone,
    pub response: &'r pb::ReportCostsResponse,
}

impl CostReport<'_> {
    /// Returns the exact amounts. They add up to the total, which has no row of its own.
    pub fn file(&self, name: &str) -> ReportFile {
        let meters = Meter::ALL.map(Meter::code);
        let heading = csv_field(&self.by.replace('-', "_"));
        let mut text = format!("{heading},records,cost_usd,corrected_usd,{}\n", meters.join(","));
        let groups = self.response.groups.iter().map(|group| (self.name(group), group));
        let rest =
            self.response.rest.iter().map(|rest| (format!("{} others", self.response.rest_groups), rest));
        for (name, group) in groups.chain(rest) {
            let units = meters.map(|meter| {
                group
                    .units
                    .iter()
                    .find(|units| units.meter == meter)
                    .map_or(0, |units| units.units)
                    .to_string()
            });
            let (name, units) = (csv_field(&name), units.join(","));
            let _ = writeln!(text, "{name},{},{},{},{units}", group.records, group.cost, group.corrected);
        }
        ReportFile { name: format!("{name}.csv"), media_type: media_type("csv"), content: text.into_bytes() }
    }

    pub fn summary(&self) -> String {
        let total = self.response.total.clone().unwrap_or_default();
        let mut text = export_summary(&total.cost, total.records);
        if !self.response.groups.is_empty() {
            let _ = writeln!(text, "\nBy {}:", self.by.replace(['-', '_'], " "));
        }
        for group in self.response.groups.iter().take(SUMMARY_GROUPS) {
            let name = if group.key.is_empty() { "(none)".to_owned() } else { visible(&self.name(group)) };
            let _ = writeln!(text, "  {name}: {}", money_text(&group.cost));
        }
        let unlisted =
            self.response.groups.len().saturating_sub(SUMMARY_GROUPS) as u64 + self.response.rest_groups;
        if unlisted > 0 {
            let _ = writeln!(text, "  and {unlisted} more");
        }
        text
    }

    /// The key of a day or a month is the time at which it begins.
    fn name(&self, group: &pb::CostGroup) -> String {
        let format = match self.by {
            "day" => "%F",
            "month" => "%Y-%m",
            _ => return group.key.clone(),
        };
        let start = group.key.parse().ok().and_then(|ms| local(ms, self.zone));
        start.map_or_else(|| group.key.clone(), |start| start.strftime(format).to_string())
    }
}
