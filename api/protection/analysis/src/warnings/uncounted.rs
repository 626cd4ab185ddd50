//! Finds the new budgets, overrides and attributions that count nothing, or less than they seem to. The lint reports names that do
//! not exist.

use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::CALL_ACCOUNTS_MAX;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{
    AnyRecord, Attribution, AttributionTarget, Budget, BudgetOverride, BudgetScope, Dimension, Measure,
    Principal,
};
use only1mcp_text::visible;

use super::review::Review;
use crate::lint::{RecordEdit, model_base_name};
use crate::tenant_records::SYSTEM;

impl Review {
    pub(super) fn uncounted(&self, edit: &RecordEdit) -> Vec<String> {
        let gaps = match (&edit.old, &edit.new) {
            // Some checks read the groups of all principals.
            (None, Some(AnyRecord::Budget(_) | AnyRecord::BudgetOverride(_) | AnyRecord::Attribution(_)))
                if !self.after.groups_in_use(&edit.name.tenant).is_empty() && !self.has_time() =>
            {
                Vec::new()
            }
            (None, Some(AnyRecord::Budget(budget))) => vec![
                project_gap(&self.after, budget),
                budget.group_pattern().and_then(|pattern| self.group_gap(&budget.tenant, pattern)),
                self.crowded_groups(budget),
                self.principal_gap(budget),
                self.overlap(&budget.tenant, |one| {
                    budget.scope.team.as_ref() == Some(&one.team)
                        || budget.scope.cost_center.as_ref() == Some(&one.cost_center)
                }),
                self.model_gap(budget),
                self.key_gap(budget),
                self.owner_gap(budget),
                self.measure_gap(budget),
            ],
            (None, Some(AnyRecord::Attribution(one))) if !one.group.is_empty() => {
                vec![
                    self.group_gap(&one.tenant, &one.group),
                    self.overlap(&one.tenant, |other| other.id == one.id),
                ]
            }
            (Some(AnyRecord::Budget(old)), Some(AnyRecord::Budget(new))) if old.amount != new.amount => {
                let mut overrides = of_tenant(&self.after.plain.budget_overrides, &new.tenant);
                let is_overridden = overrides.any(|one| one.budget == new.id);
                vec![is_overridden.then(|| {
                    "its overrides keep their own amounts. See `ctl budget override list`".to_owned()
                })]
            }
            (_, Some(AnyRecord::BudgetOverride(one)))
                if one.expires_at.is_some_and(|at| at <= self.before.now) =>
            {
                vec![Some("it has expired, so the budget's own amount applies".to_owned())]
            }
            (None, Some(AnyRecord::BudgetOverride(one))) => vec![self.subject_gap(one)],
            _ => Vec::new(),
        };
        gaps.into_iter()
            .flatten()
            .map(|gap| format!("{} {}: {gap}", edit.name.kind, edit.name.name))
            .collect()
    }

    fn group_gap(&self, tenant: &TenantId, pattern: &str) -> Option<String> {
        let (state, shown) = (&*self.after, visible(pattern));
        let scope = BudgetScope { group: Some(pattern.to_owned()), ..BudgetScope::default() };
        let has_member = state.principals_of(tenant).any(|one| {
            state.groups_of(tenant, &one.id).iter().any(|name| state.covers_group(tenant, &scope, name))
        });
        let meant = state.groups_referred_to(tenant, pattern);
        // A group is usually set up before its first member logs in.
        let is_set_up = meant.iter().any(|group| !state.roles_of_group(group).is_empty());
        if !has_member && !is_set_up {
            let which = if pattern == "*" { "any group".to_owned() } else { format!("the group {shown}") };
            return Some(format!(
                "nobody is known to be in {which}, so no call counts for it yet. Names are case-sensitive. Members come from \
                 SCIM at once, and from single sign-on at their next login"
            ));
        }
        let namesake =
            state.groups_named(tenant, pattern).into_iter().find(|group| !meant.contains(group))?;
        Some(format!(
            "{shown} refers to the group {}, and not to {}, which has that name too",
            meant.first()?.id,
            namesake.id
        ))
    }

    /// Finds somebody whose groups have conflicting attributions, one of which `is_affected`.
    fn overlap(&self, tenant: &TenantId, is_affected: impl Fn(&Attribution) -> bool) -> Option<String> {
        let state = &*self.after;
        let of_group = |name: &str| {
            Some(&state.plain.attributions.get(&AttributionTarget::Group(name).key(tenant)?)?.value)
        };
        let differs = |one: &str, other: &str| !one.is_empty() && !other.is_empty() && one != other;
        of_tenant(&state.plain.attributions, tenant).find(|one| !one.group.is_empty() && is_affected(one))?;
        state.principals_of(tenant).find_map(|person| {
            let groups = state.groups_of(tenant, &person.id);
            let all: Vec<&Attribution> = state.references_to_groups(tenant, &groups).into_iter().filter_map(of_group).collect();
            let mut pairs = all.iter().enumerate().flat_map(|(at, later)| all.iter().take(at).map(move |first| (first, later)));
            let (first, later) = pairs.find(|(first, later)| {
                (differs(&first.team, &later.team) || differs(&first.cost_center, &later.cost_center))
                    && (is_affected(first) || is_affected(later))
            })?;
            let [first, later] = [first, later].map(|one| visible(&one.group));
            Some(format!("people who are in both {first} and {later} are attributed by {first}, which comes first by name"))
        })
    }

    fn crowded_groups(&self, budget: &Budget) -> Option<String> {
        let (state, tenant) = (&*self.after, &budget.tenant);
        let mut people = state.principals_of(tenant).take_while(|_| budget.per == Some(Dimension::Group));
        let groups = |id| {
            state
                .groups_of(tenant, id)
                .iter()
                .filter(|name| state.covers_group(tenant, &budget.scope, name))
                .count()
        };
        people.any(|one| groups(&one.id) > CALL_ACCOUNTS_MAX * 3 / 4).then(|| {
            format!(
                "some people are in so many groups that their calls may be refused, because a call counts on at most \
                 {CALL_ACCOUNTS_MAX} limits. Select the groups with a pattern, such as team-*"
            )
        })
    }

    /// Finds a scope whose principal does not match the rest of it.
    fn principal_gap(&self, Budget { tenant, scope, .. }: &Budget) -> Option<String> {
        let state = &*self.after;
        let principal = &state.principals.get(&(tenant.clone(), scope.principal.clone()?))?.value;
        let key = scope.key.as_ref().and_then(|id| state.api_keys.get(id));
        let gap = if key.is_some_and(|key| key.value.principal != principal.id) {
            "does not own the key"
        } else if scope.group.is_some()
            && !state
                .groups_of(tenant, &principal.id)
                .iter()
                .any(|name| state.covers_group(tenant, scope, name))
        {
            "is not in the group"
        } else if scope.team.as_ref().is_some_and(|team| *team != state.team_of(principal)) {
            "is not attributed to the team"
        } else {
            return None;
        };
        Some(format!("the caller that it names {gap}, and only calls that match the whole scope count"))
    }

    fn model_gap(&self, Budget { tenant, scope, .. }: &Budget) -> Option<String> {
        let name = scope.model.as_ref()?;
        if name.contains('*') {
            return Some("a model is an exact name, so no call counts. For a pattern, use tools such as openai__gpt-5*".to_owned());
        }
        let upstream = upstream_in(&self.after, tenant, scope.upstream.as_ref()?)?;
        let names = upstream.model_provider()?.models.iter();
        let mut names =
            names.flat_map(|model| [model.name.as_str(), model.provider_id(), upstream.priced_as(model).1]);
        names.all(|known| model_base_name(known) != model_base_name(name)).then(|| {
            format!("the model provider {} has no model {}, so no call counts", upstream.id, visible(name))
        })
    }

    fn subject_gap(&self, BudgetOverride { tenant, budget, subject, .. }: &BudgetOverride) -> Option<String> {
        let state = &*self.after;
        let per = state.budgets.get(&(tenant.clone(), budget.clone()))?.value.per?;
        let is_in = |one: &Principal| {
            state.groups_of(tenant, &one.id).iter().any(|name| state.group_account(tenant, name) == subject)
        };
        let is_known = match owner_fields(per) {
            None => per != Dimension::Group || state.principals_of(tenant).any(is_in),
            Some((_, fields)) => {
                let mut all = of_tenant(&state.plain.attributions, tenant).map(fields);
                all.any(|[name, attribute]| name == subject || !attribute.is_empty())
                    || state.tenants.get(tenant)?.value.cost_center == *subject
            }
        };
        let noun = per.text().replace('_', " ");
        (!is_known).then(|| {
            format!("nobody is known to be in the {noun} {}, so it applies to no call yet", visible(subject))
        })
    }

    fn key_gap(&self, budget: &Budget) -> Option<String> {
        let (state, tenant) = (&*self.after, &budget.tenant);
        if let Some(first) = &budget.scope.key {
            let owner = &state.api_keys.get(first)?.value.principal;
            let keys = state.lookup.keys_of(tenant, owner).filter_map(|id| state.api_keys.get(id));
            let (related, others): (Vec<_>, Vec<_>) =
                keys.map(|key| &key.value).partition(|key| key.first_id() == Some(first));
            if let Some(next) = others.iter().find(|key| key.rotated_from.as_ref() == Some(first)) {
                return Some(format!(
                    "the key {} replaced this one before an upgrade, and does not count. Name that key",
                    next.id
                ));
            }
            let has_ended =
                related.iter().all(|key| key.invalid_from().is_some_and(|at| at <= self.before.now));
            return has_ended.then(|| format!("the key {first} is revoked or expired, so no call counts"));
        }
        let has_own_keys = state.login_policy(tenant).is_some_and(|policy| policy.own_keys_max > 0);
        (budget.per == Some(Dimension::Key) && has_own_keys).then(|| {
            "people can create their own keys, and each new key gets the whole amount. Add a budget for each person too"
                .to_owned()
        })
    }

    /// Finds a budget for each team or cost center where no call has one.
    fn owner_gap(&self, budget: &Budget) -> Option<String> {
        let (noun, fields) = owner_fields(budget.per?)?;
        let mut values = of_tenant(&self.after.plain.attributions, &budget.tenant).flat_map(fields);
        values.all(String::is_empty).then(|| {
            format!("no attribution sets a {noun}, so all calls share one amount. Set one with `ctl cost attribution set`")
        })
    }

    fn measure_gap(&self, budget: &Budget) -> Option<String> {
        let (state, owners) = (&*self.after, [&budget.tenant, &*SYSTEM]);
        let reports_tokens = |owner| {
            of_tenant(&state.meterings, owner).next().is_some()
                || of_tenant(&state.upstreams, owner).any(|one| one.is_model_provider())
        };
        let gap = match budget.measure {
            Measure::Tokens if !owners.into_iter().any(reports_tokens) => {
                "there is no model provider or metering rule, so no call reports tokens yet"
            }
            // Under a hard budget, the calls are reported as refused instead.
            Measure::Cost
                if !budget.hard
                    && owners.iter().all(|owner| state.current_prices(owner).next().is_none()) =>
            {
                "nothing has a price, so no call counts yet"
            }
            _ => return None,
        };
        Some(gap.to_owned())
    }
}

/// Returns the value that an attribution sets, and the attribute that it names.
type Fields = fn(&Attribution) -> [&String; 2];

fn owner_fields(per: Dimension) -> Option<(&'static str, Fields)> {
    match per {
        Dimension::Team => Some(("team", |one| [&one.team, &one.team_attribute])),
        Dimension::CostCenter => Some(("cost center", |one| [&one.cost_center, &one.cost_center_attribute])),
        _ => None,
    }
}

fn project_gap(state: &only1mcp_domain::State, budget: &Budget) -> Option<String> {
    let gap = if budget.scope.project.is_some() {
        "only calls that name the project in the header X-Only1MCP-Project count"
    } else if budget.per == Some(Dimension::Project) {
        "all calls without the header X-Only1MCP-Project share one amount"
    } else {
        return None;
    };
    let all = state.principals_of(&budget.tenant).map(|one| &one.projects);
    let is_member = |projects: &&Vec<_>| {
        budget.scope.project.as_ref().map_or(!projects.is_empty(), |id| projects.contains(id))
    };
    let most = all.filter(is_member).map(Vec::len).max();
    (most != Some(1)).then(|| {
        format!("{gap}, unless the caller has just one project. To count all calls, use a group or a team")
    })
}
