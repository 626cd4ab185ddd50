//! The dimensions by which a report groups records.

use std::borrow::Cow;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::cost::Cost;
use only1mcp_domain::groups::{CallGroups, GroupResolver};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::ledger::Period;
use only1mcp_domain::model::{PeriodKind, run_chain};
use only1mcp_domain::time::{TimestampMs, Zones};

use crate::posting::Posting;
use crate::sums::TotalsError;

/// Records without a value in the dimension form the group with the empty key.
#[derive(Clone, Copy)]
pub enum Dimension<'a> {
    /// One group for all records.
    None,
    Kind,
    Basis,
    /// Days or months in a time zone. The key of a group is its start, in milliseconds since the Unix epoch.
    Period {
        zones: &'a dyn Zones,
        zone: &'a str,
        kind: PeriodKind,
    },
    Attribute(Attribute),
    /// The values of the tag with this key.
    Tag(&'a str),
    /// The groups that the caller had. Totals keep them as one key, and a report counts that under each of them.
    CallerGroup(&'a GroupResolver),
}

impl Dimension<'_> {
    pub fn is_session(self) -> bool {
        matches!(self, Self::Attribute(Attribute::Session))
    }

    pub fn is_caller_group(self) -> bool {
        matches!(self, Self::CallerGroup(_))
    }

    pub(crate) fn is_run(self) -> bool {
        matches!(self, Self::Attribute(Attribute::Run | Attribute::RunChain))
    }

    /// Whether it has so many values that only some totals include it.
    pub(crate) fn is_unbounded(self) -> bool {
        self.is_session() || self.is_run() || self.is_caller_group()
    }

    /// Returns a text that no other dimension has.
    pub(crate) fn describe(self) -> String {
        match self {
            Self::None => "none".to_owned(),
            Self::Kind => "kind".to_owned(),
            Self::Basis => "basis".to_owned(),
            Self::Period { zone, kind, .. } => format!("{kind:?} in {zone}"),
            Self::Attribute(attribute) => attribute.name().to_owned(),
            Self::Tag(tag) => format!("tag {tag}"),
            Self::CallerGroup(resolver) => {
                format!("group {}", BuildHasherDefault::<DefaultHasher>::new().hash_one(resolver))
            }
        }
    }

    /// Returns the key of the record's group.
    pub(crate) fn key<'r>(
        self,
        posting: Posting<'r>,
        calendar: &mut Calendar,
    ) -> Result<Cow<'r, str>, TotalsError> {
        let (record, cost) = (posting.record, posting.call());
        Ok(match self {
            Self::None => "".into(),
            Self::Kind => record.kind.text().into(),
            Self::Basis => posting.basis().code().into(),
            Self::Period { zones, zone, kind } => calendar.key(zones, zone, kind, record.log_time)?.into(),
            Self::Attribute(attribute) => attribute.key(&record.tenant, cost),
            Self::Tag(tag) => cost.and_then(|cost| cost.tags.get(tag)).map_or("", String::as_str).into(),
            Self::CallerGroup(_) => caller_groups(cost).into(),
        })
    }
}

pub(crate) fn caller_groups(cost: Option<&Cost>) -> &str {
    cost.map_or("", |cost| CallGroups::text(cost.groups.as_ref()))
}

/// A property of a call. A correction has the attributes and tags of the record that it corrects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Attribute {
    Principal,
    Project,
    Tool,
    Upstream,
    Model,
    Provider,
    CostCenter,
    RequestType,
    Team,
    Agent,
    Session,
    /// The outermost run.
    Run,
    RunChain,
}

impl Attribute {
    /// Those that all totals have. The others are unbounded in number, so they have totals of their own.
    pub const ALL: [Self; 10] = [
        Self::Principal,
        Self::Project,
        Self::Tool,
        Self::Upstream,
        Self::Model,
        Self::Provider,
        Self::CostCenter,
        Self::RequestType,
        Self::Team,
        Self::Agent,
    ];
    pub(crate) const UNBOUNDED: [Self; 3] = [Self::Session, Self::Run, Self::RunChain];

    /// Returns the attribute's name, which is also that of its table in stored totals.
    pub fn name(self) -> &'static str {
        match self {
            Self::Principal => "principal",
            Self::Project => "project",
            Self::Tool => "tool",
            Self::Upstream => "upstream",
            Self::Model => "model",
            Self::Provider => "provider",
            Self::CostCenter => "cost_center",
            Self::RequestType => "request_type",
            Self::Team => "team",
            Self::Agent => "agent",
            Self::Session => "session",
            Self::Run => "run",
            Self::RunChain => "run_chain",
        }
    }

    /// Returns the key of the call's group in a report for the tenant `payer`.
    pub(crate) fn key<'a>(self, payer: &TenantId, cost: Option<&'a Cost>) -> Cow<'a, str> {
        let Some(cost) = cost else { return "".into() };
        match self {
            Self::Principal => principal_key(payer, &cost.caller_tenant, &cost.principal),
            Self::Project => cost.project.as_ref().map_or("", |project| project.as_str()).into(),
            Self::Tool => cost.item.as_str().into(),
            Self::Upstream => cost.upstream.as_str().into(),
            Self::Model if cost.model.is_empty() => "".into(),
            Self::Model => [cost.provider.as_str(), "/", cost.model.as_str()].concat().into(),
            Self::Provider => cost.provider.as_str().into(),
            Self::CostCenter => cost.cost_center.as_str().into(),
            Self::RequestType => request_type(cost.kind).into(),
            Self::Team => cost.team.as_str().into(),
            Self::Agent => cost.agent.as_ref().map_or("", |agent| agent.as_str()).into(),
            Self::Session => session_key(payer, cost).into(),
            Self::Run => cost.runs.first().map_or("", |run| run.as_str()).into(),
            Self::RunChain => run_chain(&cost.runs).into(),
        }
    }
}

/// Returns the key of a principal of `tenant` in a report for the tenant `payer`.
pub fn principal_key<'a>(payer: &TenantId, tenant: &TenantId, principal: &'a PrincipalId) -> Cow<'a, str> {
    if tenant == payer { principal.as_str().into() } else { format!("{tenant}/{principal}").into() }
}

/// Returns `PRINCIPAL/ID`, so that nobody can add to another's session; empty without a session. The id may be encrypted.
pub fn session_key(payer: &TenantId, cost: &Cost) -> String {
    match cost.agent_session.as_str() {
        "" => String::new(),
        id => format!("{}/{id}", principal_key(payer, &cost.caller_tenant, &cost.principal)),
    }
}

/// Source: specification, `CostRecord::request_type`.
pub fn request_type(kind: ItemKind) -> &'static str {
    match kind {
        ItemKind::Tool => "tool",
        ItemKind::Prompt => "prompt",
        ItemKind::Resource => "resource",
        ItemKind::Model => "model",
        ItemKind::Administration => "administration",
        ItemKind::ApiKey => "api_key",
    }
}

/// Finds the day or month of a time. It remembers the last period found, because times come in ascending order. So it
/// serves one dimension only.
#[derive(Clone, Default)]
pub(crate) struct Calendar(Option<Period>);

impl Calendar {
    /// Returns the key of the period that holds `at`.
    pub(crate) fn key(
        &mut self,
        zones: &dyn Zones,
        zone: &str,
        kind: PeriodKind,
        at: TimestampMs,
    ) -> Result<String, TotalsError> {
        self.0 = self.0.filter(|last| last.contains(at)).or_else(|| zones.period(zone, kind, at));
        Ok(self.0.ok_or(TotalsError::OutsideCalendar)?.start.0.to_string())
    }
}
