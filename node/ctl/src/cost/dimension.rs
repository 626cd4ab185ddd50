//! The dimensions by which costs are grouped and selected.

use clap::{Args, ValueEnum};
use jiff::tz::TimeZone;
use only1mcp_domain::groups::CallGroups;
use only1mcp_proto::admin as pb;
use only1mcp_text::time;
use pb::CostDimension as Wire;
use tonic::Status;
use tonic_types::StatusExt as _;

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum GroupBy {
    Principal,
    Project,
    Tool,
    Upstream,
    Model,
    Provider,
    CostCenter,
    Team,
    Group,
    Agent,
    Session,
    Run,
    RunChain,
    Kind,
    Basis,
    Day,
    Month,
    RequestType,
    /// Given as `tag:KEY`.
    #[value(skip)]
    Tag,
}

/// The dimension by which costs are grouped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Dim {
    by: GroupBy,
    /// The key of the tag; empty for all other dimensions.
    tag: String,
}

pub(super) fn dimension(text: &str) -> Result<Dim, String> {
    if let Some(tag) = text.strip_prefix("tag:") {
        return Ok(Dim { by: GroupBy::Tag, tag: tag.to_owned() });
    }
    let by = GroupBy::from_str(&text.replace('_', "-"), false).map_err(|_| {
        let known = GroupBy::value_variants().iter().filter_map(ValueEnum::to_possible_value);
        let known: Vec<String> = known.map(|value| value.get_name().to_owned()).collect();
        format!("{text:?} is not one of {}, tag:KEY", known.join(", "))
    })?;
    Ok(Dim { by, tag: String::new() })
}

impl GroupBy {
    fn wire(self) -> Wire {
        match self {
            Self::Principal => Wire::Principal,
            Self::Project => Wire::Project,
            Self::Tool => Wire::Tool,
            Self::Upstream => Wire::Upstream,
            Self::Model => Wire::Model,
            Self::Provider => Wire::Provider,
            Self::CostCenter => Wire::CostCenter,
            Self::Team => Wire::Team,
            Self::Group => Wire::Group,
            Self::Agent => Wire::Agent,
            Self::Session => Wire::Session,
            Self::Run => Wire::Run,
            Self::RunChain => Wire::RunChain,
            Self::Kind => Wire::Kind,
            Self::Basis => Wire::Basis,
            Self::Day => Wire::Day,
            Self::Month => Wire::Month,
            Self::RequestType => Wire::RequestType,
            Self::Tag => Wire::Tag,
        }
    }

    fn heading(self) -> &'static str {
        match self {
            Self::Principal => "PRINCIPAL",
            Self::Project => "PROJECT",
            Self::Tool => "TOOL",
            Self::Upstream => "UPSTREAM",
            Self::Model => "MODEL",
            Self::Provider => "PROVIDER",
            Self::CostCenter => "COST CENTER",
            Self::Team => "TEAM",
            Self::Group => "GROUP",
            Self::Agent => "AGENT",
            Self::Session => "SESSION",
            Self::Run => "RUN",
            Self::RunChain => "RUN CHAIN",
            Self::Kind => "KIND",
            Self::Basis => "BASIS",
            Self::Day => "DAY",
            Self::Month => "MONTH",
            Self::RequestType => "REQUEST TYPE",
            Self::Tag => "TAG",
        }
    }

    /// Returns the name of a group. The key of a day or a month is the time at which it begins.
    fn name(self, key: &str, zone: &TimeZone) -> String {
        let format = match self {
            Self::Day => "%Y-%m-%d",
            Self::Month => "%Y-%m",
            Self::Group if key == CallGroups::UNRECORDED => {
                return format!("({})", CallGroups::UNRECORDED_LABEL);
            }
            _ => return key.to_owned(),
        };
        key.parse().ok().and_then(|ms| time::in_zone(ms, zone, format)).unwrap_or_else(|| key.to_owned())
    }
}

impl Dim {
    pub(super) fn wire(&self) -> pb::CostGrouping {
        pb::CostGrouping { by: self.by.wire().into(), tag: self.tag.clone() }
    }

    pub(super) fn is_group(&self) -> bool {
        self.by == GroupBy::Group
    }

    pub(super) fn name(&self, key: &str, zone: &TimeZone) -> String {
        self.by.name(key, zone)
    }

    /// Returns its name as a CSV column or JSON field.
    pub(super) fn field(&self) -> String {
        if self.by == GroupBy::Tag { self.text() } else { self.text().replace('-', "_") }
    }

    pub(super) fn text(&self) -> String {
        let plain = || self.by.to_possible_value().map(|value| value.get_name().to_owned());
        plain().unwrap_or_else(|| format!("tag:{}", self.tag))
    }

    pub(super) fn heading(&self) -> String {
        match self.by {
            GroupBy::Tag => format!("TAG {}", self.tag.to_uppercase()),
            by => by.heading().to_owned(),
        }
    }
}

/// The cost records that a command is about.
#[derive(Args, Debug)]
pub(super) struct ScopeArgs {
    /// Only costs with this value, such as team=search; `team=` selects those without one. May be repeated: all must
    /// match.
    #[arg(long = "where", value_name = "DIM=VALUE", value_parser = condition)]
    pub(super) filter: Vec<pb::CostCondition>,
    /// Only your own calls. The permission CostViewOwn is enough for that.
    #[arg(long)]
    pub(super) mine: bool,
}

impl ScopeArgs {
    /// Points somebody who may not see all costs to their own.
    pub(super) fn explain(&self, status: Status) -> Status {
        let needs = match crate::error::code(&status).as_str() {
            "NO_PERMISSION" if !self.mine => "with CostViewOwn, ",
            "ADMIN_PORT_ONLY" if !self.mine => "`cost report` with ",
            _ => return status,
        };
        let message = format!("{}; {needs}--mine shows your own costs", status.message());
        Status::with_error_details(status.code(), message, status.get_error_details())
    }
}

pub(super) fn condition(text: &str) -> Result<pb::CostCondition, String> {
    let (name, value) = text.split_once('=').ok_or_else(|| format!("{text:?} is not DIM=VALUE"))?;
    let dimension = dimension(name)?;
    if matches!(dimension.by, GroupBy::Day | GroupBy::Month) {
        return Err("select days and months with --period".to_owned());
    }
    Ok(pb::CostCondition { dimension: Some(dimension.wire()), value: value.to_owned() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cost::period::zone;

    #[test]
    fn dimensions_are_parsed_and_printed() {
        for text in ["principal", "cost-center", "request-type", "tag:team"] {
            assert_eq!(dimension(text).unwrap().text(), text);
        }
        assert_eq!(dimension("tag:team").unwrap().heading(), "TAG TEAM");
        assert_eq!(dimension("cost-center").unwrap().heading(), "COST CENTER");
        assert!(dimension("tag").is_err() && dimension("salary").unwrap_err().ends_with("tag:KEY"));
    }

    #[test]
    fn condition_has_a_dimension_and_any_value() {
        let parsed = condition("tag:ticket=a=b, c").unwrap();
        assert_eq!((parsed.dimension.unwrap().tag.as_str(), parsed.value.as_str()), ("ticket", "a=b, c"));
        assert_eq!(condition("cost_center=").unwrap().dimension.unwrap().by(), Wire::CostCenter);
        assert!(condition("team").is_err() && condition("day=1").unwrap_err().contains("--period"));
    }

    #[test]
    fn days_and_months_are_named_in_their_zone() {
        let berlin = zone("Europe/Berlin").unwrap();
        let start = "1774738800000";
        assert_eq!(GroupBy::Day.name(start, &berlin), "2026-03-29");
        assert_eq!(GroupBy::Month.name(start, &berlin), "2026-03");
        assert_eq!(GroupBy::Day.name(start, &zone("UTC").unwrap()), "2026-03-28");
        assert_eq!(GroupBy::Tool.name("demo__echo", &berlin), "demo__echo");
        assert_eq!(GroupBy::Day.name("soon", &berlin), "soon");
    }
}
