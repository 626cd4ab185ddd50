//! Turns a cost report into a CSV file, and summarizes reports and exports.

use std::fmt::Write as _;

use jiff::tz::TimeZone;
use only1mcp_cluster::ReportFile;
use only1mcp_dashboards::money_text;
use only1mcp_domain::groups::CallGroups;
use only1mcp_domain::limits::REPORT_DIMENSIONS_MAX;
use only1mcp_domain::model::is_tag_key;
use only1mcp_domain::price::Meter;
use only1mcp_files::values::time_text;
use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;
use only1mcp_text::time;
use only1mcp_text::{csv_field, visible};
use pb::CostDimension;

use crate::parts::media_type;

/// The groups that a summary lists.
const SUMMARY_GROUPS: usize = 10;
const ENUM_PREFIX: &str = "COST_DIMENSION_";

/// Parses the names of a report's dimensions, such as `cost-center` or `tag:team`.
/// Errors: a name is unknown or repeated, or there are too many.
pub fn dimensions(names: &[String]) -> Result<Vec<pb::CostGrouping>, String> {
    if names.len() > REPORT_DIMENSIONS_MAX {
        return Err(format!("has more than {REPORT_DIMENSIONS_MAX} dimensions"));
    }
    let mut all = Vec::new();
    for name in names {
        let (by, tag) = dimension(name)?;
        let one = pb::CostGrouping { by: by.into(), tag: tag.to_owned() };
        if all.contains(&one) {
            return Err(format!("names {name} twice"));
        }
        all.push(one);
    }
    Ok(all)
}

/// Returns the dimension with the key of the tag.
fn dimension(name: &str) -> Result<(CostDimension, &str), String> {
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

pub fn export_summary(total_usd: &str, records: u64, shares: &[pb::CostShare]) -> String {
    let mut text =
        format!("Total: {}\nCost records: {records}\n", Shares(shares).mark(&money_text(total_usd)));
    if !shares.is_empty() {
        let _ = writeln!(text, "Basis: {}", Shares(shares).describe(money_text));
    }
    text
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
    /// The names of the dimensions.
    pub by: &'r [String],
    pub zone: &'r TimeZone,
    pub response: &'r pb::ReportCostsResponse,
}

impl CostReport<'_> {
    /// Returns the exact amounts. They add up to the total, which has no row of its own, except in a report by group.
    pub fn file(&self, name: &str) -> ReportFile {
        let meters = Meter::ORIGINAL.map(Meter::code);
        // Later meters come last, and only if one was used, so that existing columns keep their positions.
        let used = self.response.groups.iter().chain(&self.response.rest).flat_map(|group| &group.units);
        let count = Meter::count_max(used.filter_map(|units| Meter::parse(&units.meter)));
        let later: Vec<&str> =
            Meter::ALL.into_iter().take(count).skip(meters.len()).map(Meter::code).collect();
        let shares = Shares::COLUMNS.map(|(_, cost, calls)| format!("{cost},{calls}")).join(",");
        let shares = later.iter().fold(shares, |cells, meter| format!("{cells},{meter}"));
        let heading = csv_cells(self.by.iter().map(|by| heading(by, "_")).collect());
        let mut text = format!("{heading},records,cost_usd,corrected_usd,{},{shares}\n", meters.join(","));
        let groups = self.response.groups.iter().map(|group| (self.names(group), group));
        let rest = self.response.rest.iter().map(|rest| {
            let mut names = vec![format!("{} others", self.response.rest_groups)];
            names.resize(self.by.len(), String::new());
            (names, rest)
        });
        for (names, group) in groups.chain(rest) {
            let units_of = |meter: &str| {
                group
                    .units
                    .iter()
                    .find(|units| units.meter == meter)
                    .map_or(0, |units| units.units)
                    .to_string()
            };
            let shares = Shares(&group.shares);
            let shares = Shares::COLUMNS
                .map(|(basis, ..)| format!("{},{}", shares.cost(basis), shares.calls(basis)))
                .join(",");
            let shares = later.iter().fold(shares, |cells, meter| format!("{cells},{}", units_of(meter)));
            let (names, units) = (csv_cells(names), meters.map(units_of).join(","));
            let _ = writeln!(
                text,
                "{names},{},{},{},{units},{shares}",
                group.records, group.cost, group.corrected
            );
        }
        ReportFile { name: format!("{name}.csv"), media_type: media_type("csv"), content: text.into_bytes() }
    }

    pub fn summary(&self) -> String {
        let total = self.response.total.clone().unwrap_or_default();
        let mut text = export_summary(&total.cost, total.records, &total.shares);
        if !self.response.groups.is_empty() {
            let by: Vec<String> = self.by.iter().map(|by| heading(by, " ")).collect();
            let _ = writeln!(text, "\nBy {}:", by.join(" / "));
        }
        for group in self.response.groups.iter().take(SUMMARY_GROUPS) {
            let shown = |name: &String| if name.is_empty() { "(none)".to_owned() } else { visible(name) };
            let names: Vec<String> = self.names(group).iter().map(shown).collect();
            let _ = writeln!(
                text,
                "  {}: {}",
                names.join(" / "),
                Shares(&group.shares).mark(&money_text(&group.cost))
            );
        }
        let unlisted =
            self.response.groups.len().saturating_sub(SUMMARY_GROUPS) as u64 + self.response.rest_groups;
        if unlisted > 0 {
            let _ = writeln!(text, "  and {unlisted} more");
        }
        if self.by.iter().any(|by| by == "group") {
            text += "\nA call counts for each group that its caller had, and once in the total.\n";
        }
        if self.response.too_many_groups {
            text += "\nThere are too many groups to rank them all, so one with high costs may be among the others.\n";
        }
        text
    }

    /// Returns the group's name in each dimension.
    fn names(&self, group: &pb::CostGroup) -> Vec<String> {
        let keys = std::iter::once(&group.key).chain(&group.then_keys);
        self.by.iter().zip(keys).map(|(by, key)| self.name(by, key)).collect()
    }

    /// The key of a day or a month is the time at which it begins.
    fn name(&self, by: &str, key: &str) -> String {
        let format = match by {
            "day" => "%F",
            "month" => "%Y-%m",
            "group" if key == CallGroups::UNRECORDED => return format!("({})", CallGroups::UNRECORDED_LABEL),
            _ => return key.to_owned(),
        };
        key.parse().ok().and_then(|ms| time::in_zone(ms, self.zone, format)).unwrap_or_else(|| key.to_owned())
    }
}

/// Joins the words of a dimension's name by `separator`. The key of a tag stays as it is.
fn heading(by: &str, separator: &str) -> String {
    if by.starts_with("tag:") { by.to_owned() } else { by.replace(['-', '_'], separator) }
}

fn csv_cells(cells: Vec<String>) -> String {
    cells.into_iter().map(|cell| csv_field(&cell)).collect::<Vec<_>>().join(",")
}
