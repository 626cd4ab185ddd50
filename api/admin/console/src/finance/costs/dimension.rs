//! The dimensions by which costs are grouped and filtered: their names in URLs, and their texts.

use only1mcp_dashboards::heading;
use only1mcp_domain::groups::CallGroups;
use only1mcp_domain::model::is_tag_key;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::CostDimension as By;

use crate::context::Context;
use crate::names::Names;

/// All but tags, with the name and the label of each.
pub(super) const NAMED: [(By, &str, &str); 18] = [
    (By::Upstream, "upstream", "Upstream"),
    (By::Tool, "tool", "Tool"),
    (By::Principal, "principal", "Person"),
    (By::Agent, "agent", "Agent"),
    (By::Session, "session", "Agent session"),
    (By::Run, "run", "Run"),
    (By::RunChain, "run_chain", "Run chain"),
    (By::Group, "group", "Group"),
    (By::Team, "team", "Team"),
    (By::CostCenter, "cost_center", "Cost center"),
    (By::Project, "project", "Project"),
    (By::Provider, "provider", "Model provider"),
    (By::Model, "model", "Model"),
    (By::RequestType, "request_type", "Request type"),
    (By::Kind, "kind", "Record type"),
    (By::Basis, "basis", "Cost basis"),
    (By::Day, "day", "Day"),
    (By::Month, "month", "Month"),
];

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Dimension {
    pub(super) by: By,
    /// The key, if it is a tag.
    pub(super) tag: String,
}

impl From<By> for Dimension {
    fn from(by: By) -> Self {
        Self { by, tag: String::new() }
    }
}

impl Dimension {
    /// Parses a name of [`NAMED`], or `tag:KEY`.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        match name.strip_prefix("tag:") {
            Some(key) => is_tag_key(key).then(|| Self { by: By::Tag, tag: key.to_owned() }),
            None => NAMED.iter().find(|(_, known, _)| *known == name).map(|(by, ..)| Self::from(*by)),
        }
    }

    fn entry(&self) -> Option<&'static (By, &'static str, &'static str)> {
        NAMED.iter().find(|(by, ..)| *by == self.by)
    }

    pub(super) fn name(&self) -> String {
        self.entry().map_or_else(|| format!("tag:{}", self.tag), |(_, name, _)| (*name).to_owned())
    }

    pub(super) fn label(&self) -> String {
        self.entry().map_or_else(|| format!("Tag {}", self.tag), |(.., label)| (*label).to_owned())
    }

    /// Returns the label for the middle of a sentence.
    pub(super) fn noun(&self) -> String {
        self.entry().map_or_else(|| format!("tag {}", self.tag), |(.., label)| label.to_lowercase())
    }

    pub(super) fn is_calendar(&self) -> bool {
        matches!(self.by, By::Day | By::Month)
    }

    pub(super) fn grouping(&self) -> pb::CostGrouping {
        pb::CostGrouping { by: self.by.into(), tag: self.tag.clone() }
    }

    /// Returns the dimensions by which one of its groups is broken down in turn.
    pub(super) fn finer(&self) -> &'static [By] {
        match self.by {
            By::CostCenter => &[By::Team, By::Principal, By::Tool],
            By::Group | By::Team | By::Project => &[By::Principal, By::Tool],
            By::Session => &[By::Tool],
            By::Run => &[By::RunChain, By::Tool, By::Principal],
            By::Provider => &[By::Model, By::Tool, By::Principal],
            _ => &[By::Tool, By::Principal],
        }
    }

    /// Returns the principal or agent that the key of a group names.
    pub(super) fn person<'k>(&self, key: &'k str) -> Option<&'k str> {
        match self.by {
            By::Principal | By::Agent if !key.is_empty() => Some(key),
            By::Session => key.rsplit_once('/').map(|(person, _)| person),
            _ => None,
        }
    }

    /// Returns what people read for the key of a group.
    pub(super) fn value_text(&self, ctx: &Context, key: &str, names: &Names) -> String {
        match self.by {
            _ if key.is_empty() => format!("No {}", self.noun()),
            By::Day => ctx.calendar.format(key.parse().unwrap_or_default(), "%a, %b %-d, %Y"),
            By::Month => ctx.calendar.format(key.parse().unwrap_or_default(), "%B %Y"),
            By::Principal | By::Agent => visible(names.text(key)),
            By::Session => {
                let (person, id) = key.rsplit_once('/').unwrap_or(("", key));
                visible(&format!("{} · {id}", names.text(person)))
            }
            By::Group if key == CallGroups::UNRECORDED => format!("({})", CallGroups::UNRECORDED_LABEL),
            By::Kind | By::Basis | By::RequestType => heading(key),
            _ => visible(key),
        }
    }
}
