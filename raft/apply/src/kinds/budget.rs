//! Budgets: limits that administrators set on calls, tokens and money.

use only1mcp_domain::ids::{ApiKeyId, TenantId};
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Budget, BudgetScope, Dimension, PeriodKind, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::people::group_records;
use crate::records::Kind;
use crate::validate::{Check, description, ensure, filled, invalid, zone};

impl Kind for Budget {
    const PERMISSION: Permission = Permission::CostBudgetSet;

    type Options = ();

    fn since_level(&self) -> u32 {
        if self.is_tier {
            return limits::FEATURE_LEVEL_DEFAULTS;
        }
        let by_key = self.scope.key.is_some() || self.per == Some(Dimension::Key);
        if by_key || self.group_pattern().is_some() || self.depends_on_team() {
            return limits::RELEASE_36;
        }
        if self.earlier.is_some() { limits::release_35::COST_BASIS } else { Self::SINCE_LEVEL }
    }

    fn describe(&self, level: u32) -> String {
        let is_personal = self.scope.principal.is_some();
        let scope = &self.scope;
        let scope = Object::new()
            .optional("project", scope.project.as_ref())
            .optional("principal", scope.principal.as_ref())
            .optional("tools", scope.tools.as_ref().map(|tools| tools.as_str()))
            .optional("upstream", scope.upstream.as_ref())
            .optional("model", scope.model.as_ref())
            .optional("cost_center", scope.cost_center.as_ref())
            .optional("group", scope.group.as_ref())
            .optional("team", scope.team.as_ref())
            .optional("key", scope.key.as_ref());
        let object = Object::new()
            .text("id", &self.id)
            .object("scope", scope)
            .optional("per", self.per.map(|per| per.text()))
            .text("measure", self.measure.text())
            .text("period", self.period.text())
            .text("zone", &self.zone)
            .number("amount", self.amount)
            .flag("hard", self.hard)
            .text(
                "description",
                only1mcp_domain::free_text::recorded_description(level, is_personal, &self.description),
            );
        if self.earlier.is_some() { object.flag("count_earlier", true) } else { object }.bounded()
    }

    /// Scope, measure and kind of period cannot change, because the budget's accounts were opened for them.
    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        ensure(self.amount > 0, "amount", "allows nothing: deny the calls instead")?;
        ensure(self.amount <= limits::BUDGET_AMOUNT_MAX, "amount", "is more than any budget may hold")?;
        let calendar = !matches!(self.period, PeriodKind::Minute | PeriodKind::Hour | PeriodKind::Total);
        if calendar || !self.zone.is_empty() {
            zone("zone", &self.zone)?;
        }
        let BudgetScope { model, cost_center, group, team, .. } = &self.scope;
        let named = [
            ("scope.model", model),
            ("scope.cost_center", cost_center),
            ("scope.group", group),
            ("scope.team", team),
        ];
        for (field, value) in named {
            if let Some(value) = value {
                filled(field, value, limits::LABEL_BYTES_MAX)?;
            }
        }
        description(&self.description)?;
        ensure(
            !self.is_tier || self.per == Some(Dimension::Principal),
            "per",
            "must be principal in a tier",
        )?;
        ensure(
            group.as_ref().is_none_or(|name| name.matches('*').count() <= 1),
            "scope.group",
            "has more than one *",
        )?;
        if let Some(key) = self.scope.key.as_ref().filter(|_| old.is_none()) {
            check_lasting_key(state, &self.tenant, key.as_str(), "scope.key")?;
        }
        let counts = |budget: &Self| (stored_scope(state, budget), budget.per, budget.measure, budget.period);
        let same = old.is_none_or(|old| counts(old) == counts(self));
        ensure(same, "budget", "cannot change its scope, measure or period: make another one")
    }

    /// Creator and time of creation stay.
    fn accept(&self, change: &mut Change<'_>, old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let scope = stored_scope(change.state, self);
        let new = Self { scope, earlier: crate::earlier_usage::accept(change, self, old)?, ..self.clone() };
        let Some(old) = old else { return check_no_earlier_usage(change.state, self).map(|()| new) };
        Ok(Self {
            created_at: old.created_at,
            created_by: old.created_by.clone(),
            is_tier: old.is_tier,
            ..new
        })
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        _old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        if let Some(text) = &self.scope.group {
            group_records::bind(change, &self.tenant, text)?;
        }
        Ok(report_reached_levels(change, self, report))
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        super::budget_override::forget_of_budget(change, self);
        self.scope.group.iter().for_each(|text| group_records::unbind(change, &self.tenant, text));
        report
    }
}

/// Returns the scope with the first predecessor of its key.
fn stored_scope(state: &State, Budget { tenant, scope, .. }: &Budget) -> BudgetScope {
    let key = scope.key.as_ref().map(|key| state.first_key(tenant, key).unwrap_or(key).clone());
    BudgetScope { key, ..scope.clone() }
}

pub(super) fn check_lasting_key(state: &State, tenant: &TenantId, id: &str, field: &str) -> Check {
    let found =
        ApiKeyId::new(id).ok().and_then(|id| Some((state.first_key(tenant, &id)?, state.api_keys.get(&id)?)));
    let (first, key) = found.ok_or_else(|| {
        invalid(field, "is not the id of one of the tenant's API keys. For logins, name their principal")
    })?;
    let parent = key.value.self_service.as_ref().and_then(|own| own.parent.as_ref());
    match parent.filter(|parent| state.first_key(tenant, parent) == Some(first)) {
        Some(parent) => Err(invalid(
            field,
            format!("was created with the key {parent}, and counts together with it: name that key"),
        )),
        None => Ok(()),
    }
}

/// Returns the first key that an account of the budget could have.
fn first_account(budget: &Budget) -> AccountKey {
    budget.account("".into(), TimestampMs(0))
}

/// Accounts outlast their budget, so a new one for a reused principal id could continue the earlier holder's.
fn check_no_earlier_usage(state: &State, new: &Budget) -> Check {
    let Some(id) = &new.scope.principal else { return Ok(()) };
    let tenant = &new.tenant;
    let is_vacant = state.vacated_at(tenant, id).is_some()
        && !state.principals.contains_key(&(tenant.clone(), id.clone()));
    let is_reused = is_vacant || state.earlier_holders(tenant, id) > 0;
    if !is_reused
        || new.per == Some(Dimension::Principal)
        || state.feature_level() < limits::release_35::SUCCESSION
    {
        return Ok(());
    }
    let first = first_account(new);
    let accounts = state.ledger.accounts.range(first.clone()..);
    let mut accounts = accounts.take_while(|(key, _)| key.tenant == first.tenant && key.limit == first.limit);
    ensure(
        accounts.all(|(_, account)| account.end <= state.log_time),
        "id",
        "may still count the usage of a deleted principal: choose another id for the budget",
    )
}

/// Finds the accounts whose use has reached a level of the new limit, so that it is reported.
fn report_reached_levels(change: &mut Change<'_>, budget: &Budget, report: Report) -> Report {
    if !change.state.reports_every_level() {
        return report;
    }
    let first = first_account(budget);
    let reached: Vec<AccountKey> = change.state.accounts_with_new_levels(&first).cloned().collect();
    let reported = reached.iter().take(limits::LEVELS_REPORTED_MAX);
    reported.for_each(|key| change.touch(key));
    match reached.len().saturating_sub(limits::LEVELS_REPORTED_MAX) {
        0 => report,
        more => report.detail("levels_not_told", more.to_string()),
    }
}
