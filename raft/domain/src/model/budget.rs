//! Budgets: limits that administrators set on the money, tokens or calls that a tenant's calls use in a period.
//! Source: specification, "Cost Tracking & Chargeback".

use crate::ids::{ApiKeyId, BudgetId, PrincipalId, ProjectId, TenantId, UpstreamId};
use crate::limits;
use crate::lookup::{Lookup, set_member};
use crate::model::{Glob, KindGroup, KindInfo, ReplayImpact};
use crate::money::PicoUsd;
use crate::records::{CountBound, Keyed as _, Record, sum, texts};
use crate::time::TimestampMs;

/// The quantity that a limit counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Measure {
    /// Units: pico-USD.
    Cost,
    /// Units: tokens of every kind.
    Tokens,
    /// Units: calls.
    Calls,
}

impl Measure {
    pub fn text(self) -> &'static str {
        match self {
            Self::Cost => "cost",
            Self::Tokens => "tokens",
            Self::Calls => "calls",
        }
    }

    pub fn unit(self) -> &'static str {
        if self == Self::Cost { "USD" } else { self.text() }
    }

    /// Parses a decimal number of USD, or a whole number of tokens or calls.
    pub fn units(self, text: &str) -> Option<i128> {
        match self {
            Self::Cost => PicoUsd::parse(text).ok().map(|amount| amount.0),
            Self::Tokens | Self::Calls => text.parse().ok(),
        }
    }

    /// Returns an amount with its unit, as `2.5 USD` or `1 call`.
    pub fn quantity(self, units: i128) -> String {
        match self {
            Self::Cost => format!("{} USD", PicoUsd(units)),
            Self::Tokens | Self::Calls if units == 1 => format!("1 {}", self.text().trim_end_matches('s')),
            Self::Tokens | Self::Calls => format!("{units} {}", self.text()),
        }
    }
}

/// The period of an amount. Minutes and hours are counted from the Unix epoch; longer periods follow the calendar of a
/// zone.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum PeriodKind {
    Minute,
    Hour,
    Day,
    /// From Monday.
    Week,
    Month,
    Quarter,
    Year,
    /// One period that never ends.
    Total,
}

impl PeriodKind {
    pub const ALL: [Self; 8] = [
        Self::Minute,
        Self::Hour,
        Self::Day,
        Self::Week,
        Self::Month,
        Self::Quarter,
        Self::Year,
        Self::Total,
    ];

    pub fn text(self) -> &'static str {
        match self {
            Self::Minute => "minute",
            Self::Hour => "hour",
            Self::Day => "day",
            Self::Week => "week",
            Self::Month => "month",
            Self::Quarter => "quarter",
            Self::Year => "year",
            Self::Total => "total",
        }
    }

    /// Returns an upper bound for the length of this period, whatever the zone does to its clocks. Units: milliseconds.
    pub fn ms_max(self) -> u64 {
        const HOUR: u64 = 3_600_000;
        const DAY: u64 = 24 * HOUR;
        // A zone may skip or repeat a day, and an hour as well.
        const SLACK: u64 = 25 * HOUR;
        match self {
            Self::Minute => 60_000,
            Self::Hour => HOUR,
            Self::Day => DAY + SLACK,
            Self::Week => 7 * DAY + SLACK,
            Self::Month => 31 * DAY + SLACK,
            Self::Quarter => 92 * DAY + SLACK,
            Self::Year => 366 * DAY + SLACK,
            Self::Total => u64::MAX,
        }
    }
}

/// A property of calls. A budget per dimension has one account for each of its values.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Dimension {
    Principal,
    Project,
    Tool,
    Upstream,
    Model,
    CostCenter,
    /// A call counts for each of its caller's groups.
    Group,
    Team,
    /// An API key with its successors. A principal's calls without a lasting key count together.
    Key,
}

impl Dimension {
    pub const ALL: [Self; 9] = [
        Self::Principal,
        Self::Project,
        Self::Tool,
        Self::Upstream,
        Self::Model,
        Self::CostCenter,
        Self::Group,
        Self::Team,
        Self::Key,
    ];

    pub fn text(self) -> &'static str {
        match self {
            Self::Principal => "principal",
            Self::Project => "project",
            Self::Tool => "tool",
            Self::Upstream => "upstream",
            Self::Model => "model",
            Self::CostCenter => "cost_center",
            Self::Group => "group",
            Self::Team => "team",
            Self::Key => "key",
        }
    }
}

/// The calls of the tenant that a budget covers: those that match every field that is set. If none is set it covers all
/// calls.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct BudgetScope {
    pub project: Option<ProjectId>,
    pub principal: Option<PrincipalId>,
    /// By exposed name.
    pub tools: Option<Glob>,
    pub upstream: Option<UpstreamId>,
    pub model: Option<String>,
    pub cost_center: Option<String>,
    /// See [`crate::model::Group::is_selected_by`].
    pub group: Option<String>,
    pub team: Option<String>,
    /// Stored as [`crate::model::ApiKey::first_id`], so that it covers all successors.
    pub key: Option<ApiKeyId>,
}

impl BudgetScope {
    /// Whether it covers the calls of some callers only.
    pub fn selects_callers(&self) -> bool {
        *self
            != Self {
                tools: self.tools.clone(),
                upstream: self.upstream.clone(),
                model: self.model.clone(),
                ..Self::default()
            }
    }

    /// The principal, project or other name by which calls find the budget; empty if it names none. Names of different
    /// kinds may be equal, so a call must still check the whole scope.
    pub(crate) fn index_key(&self) -> String {
        let principal = self.principal.as_ref().map(PrincipalId::as_str);
        let named = principal.or(self.project.as_ref().map(ProjectId::as_str));
        let named = named.or(self.key.as_ref().map(ApiKeyId::as_str)).or(self.team.as_deref());
        let named = named.or(self.group.as_deref().filter(|group| !group.contains('*')));
        named.or(self.upstream.as_ref().map(UpstreamId::as_str)).unwrap_or_default().to_owned()
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Budget {
    pub tenant: TenantId,
    pub id: BudgetId,
    pub scope: BudgetScope,
    /// `None`: one account for the whole scope.
    pub per: Option<Dimension>,
    pub measure: Measure,
    pub period: PeriodKind,
    /// The IANA name of the zone, for periods of a day or longer.
    pub zone: String,
    /// Units: those of the measure.
    pub amount: i128,
    /// A hard budget refuses calls that would exceed it. A soft one only counts and reports.
    pub hard: bool,
    /// `None`: the budget counts only the calls that begin after it is created.
    pub earlier: Option<crate::ledger::EarlierUsage>,
    /// True for a budget for each principal that was created since release 37. See [`Budget::is_tier_with`].
    pub is_tier: bool,
    pub description: String,
    pub created_at: TimestampMs,
    pub created_by: String,
}

impl Budget {
    /// Returns the name or pattern of the groups on which it depends.
    pub fn group_pattern(&self) -> Option<&str> {
        self.scope.group.as_deref().or((self.per == Some(Dimension::Group)).then_some("*"))
    }

    pub fn depends_on_team(&self) -> bool {
        self.scope.team.is_some() || self.per == Some(Dimension::Team)
    }
}

impl Record for Budget {
    const INFO: KindInfo = KindInfo::new("budget", "budget")
        .summary("Limits cost, tokens or calls in each period.")
        .listed(KindGroup::Costs, 10)
        .columns("amount measure period scope per soft")
        .main("id description measure amount period per soft scope")
        .presets("measure=cost period=month")
        .page("budgets")
        .impact(ReplayImpact::None);
    const BOUND: CountBound = (limits::budgets_per_tenant_max, "budgets in one tenant");

    fn size_bytes(&self) -> usize {
        let scope = &self.scope;
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.zone, &self.description, &self.created_by]),
            texts(&scope.project),
            texts(&scope.principal),
            texts(&scope.upstream),
            texts(scope.tools.iter().map(|glob| glob.as_str())),
            texts(scope.model.iter().chain(&scope.cost_center).chain(&scope.group).chain(&scope.team)),
            texts(&scope.key),
        ])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        for (budget, is_stored) in [(old, false), (new, true)] {
            let Some(budget) = budget else { continue };
            let member = (budget.tenant.clone(), budget.scope.index_key(), budget.id.clone());
            set_member(&mut lookup.budgets_by_scope, member, is_stored);
            let member = (budget.tenant.clone(), String::new(), budget.id.clone());
            set_member(&mut lookup.group_tiers, member.clone(), is_stored && budget.is_for_each_member());
            set_member(
                &mut lookup.hard_team_budgets,
                member,
                is_stored && budget.hard && budget.depends_on_team(),
            );
            let member = (budget.tenant.clone(), budget.created_at, Some(budget.id.clone()));
            set_member(&mut lookup.budgets_with_earlier, member, is_stored && budget.earlier.is_some());
            set_member(&mut lookup.counting_budgets, budget.key(), is_stored && budget.is_counting());
            if let Some(pattern) = budget.group_pattern() {
                let member = (budget.tenant.clone(), pattern.to_owned(), format!("budget/{}", budget.id));
                set_member(&mut lookup.groups_in_use, member, is_stored);
            }
            let each = (budget.per == Some(Dimension::CostCenter)).then(String::new);
            if let Some(center) = budget.scope.cost_center.clone().or(each).filter(|_| budget.hard) {
                let member = (budget.tenant.clone(), center, budget.id.clone());
                set_member(&mut lookup.hard_budgets_by_cost_center, member, is_stored);
            }
        }
    }
}
