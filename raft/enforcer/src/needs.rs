//! Determines what a call needs before it is sent: the limits it touches, their periods, and the most it may take of
//! each. It waits for nothing and changes nothing. INVARIANT: P1, P5

use std::borrow::Cow;
use std::sync::Arc;

use only1mcp_cluster::{CallFacts, CallerInfo, PersonalPort};
use only1mcp_domain::State;
use only1mcp_domain::activity::Hold;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::cost::{CostOwner, Spender};
use only1mcp_domain::decide::{Evidence, Reason, RolePath};
use only1mcp_domain::free_text::is_free_item;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::ledger::{
    AccountKey, CallUse, Limit, TouchedLimit, limit_of_account, session_limit, uses,
};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Measure, PROVIDER_TOOL_PREFIX, PeriodKind};
use only1mcp_domain::time::{TimestampMs, Zones};

use crate::call::{CallToAdmit, NotAdmitted};
use crate::estimates::{Counting, Estimated, check_remainder};
use crate::local_allowances::Need;
use crate::model_calls::price_names;
use crate::priced::{Priced, PricedCall, TagSources, Touched, UTC};
use crate::routes::{Accounts, RouteKey};
use crate::view::View;

/// What the needs of calls and sessions depend on.
pub(crate) struct Terms<'a> {
    pub(crate) state: &'a State,
    pub(crate) view: &'a View,
    pub(crate) personal: &'a dyn PersonalPort,
    pub(crate) zones: &'a dyn Zones,
    pub(crate) now: TimestampMs,
}

/// The price of a call and the accounts it touches.
pub(crate) struct Plan {
    pub(crate) priced: Priced,
    pub(crate) touched: Vec<Touched>,
    pub(crate) path: Arc<RolePath>,
    /// `None` if the tenant counts no tokens.
    pub(crate) counting: Option<Counting>,
    /// See [`only1mcp_domain::activity::Admission::owner`].
    pub(crate) owner: Option<Arc<CostOwner>>,
}

impl Terms<'_> {
    /// Returns what `call` needs if it is allowed by the path of `evidence`.
    pub(crate) fn plan(&self, call: &CallToAdmit<'_>, evidence: &Evidence) -> Result<Plan, NotAdmitted> {
        let groups = self.groups(call);
        self.plan_for(call, &evidence.path, self.owner(call, &groups), &groups)
    }

    fn has_current_route(&self, call: &CallToAdmit<'_>) -> bool {
        self.view.routes.have(call.route) && self.view.routes.fit(self.state)
    }

    /// A caller from another tenant is in none of this one's groups. INVARIANT: P7
    pub(crate) fn groups<'c>(&self, call: &CallToAdmit<'c>) -> Cow<'c, [String]> {
        let CallerInfo { identity, tenant, .. } = &*call.facts.caller;
        let find = || {
            if identity.tenant == *tenant {
                self.state.groups_of(tenant, &identity.principal)
            } else {
                Vec::new()
            }
        };
        if self.has_current_route(call) { call.route.groups.get_or_init(find).into() } else { find().into() }
    }

    pub(crate) fn plan_for(
        &self,
        call: &CallToAdmit<'_>,
        path: &Arc<RolePath>,
        owner: CostOwner,
        groups: &[String],
    ) -> Result<Plan, NotAdmitted> {
        let (state, facts) = (self.state, call.facts);
        let find = || self.accounts(call, path, &owner, groups);
        // The account of a URI depends on the ledger, which routes do not follow. Definitions must not share the
        // accounts of a tool that has their name. A preview may assume other groups than the caller's.
        let is_current = !is_free_item(call.item)
            && call.route.groups.get().is_some_and(|own| own == groups)
            && !call.estimated.is_some_and(Estimated::is_definitions)
            && call.provider_tools().is_empty()
            && self.has_current_route(call);
        let Accounts { metering, limits: found, models, .. } = match is_current
            .then(|| call.route.accounts.get_or_init(find))
        {
            Some(compiled) if compiled.are_for(path, &owner) && compiled.have_amounts_of(state) => compiled,
            _ => &find(),
        };
        let month = self.zones.period(UTC, PeriodKind::Month, self.now).ok_or(Reason::BrokenRule)?;
        // Attributes that another tenant gives its users must not appear in this tenant's records.
        let own = (facts.caller.identity.tenant == facts.caller.tenant)
            .then(|| (facts.caller.tenant.clone(), facts.caller.identity.principal.clone()));
        let sealed = own.as_ref().and_then(|(tenant, principal)| {
            let record = &state.tenants.get(tenant)?.value;
            let wanted = record.key.is_some() && !record.cost_tags.attributes.is_empty();
            wanted.then(|| self.personal.attributes(state, tenant, principal)).flatten()
        });
        let own_attributes =
            own.and_then(|key| state.principals.get(&key)).map(|caller| &caller.value.attributes);
        let attributes = sealed.as_ref().or(own_attributes);
        let priced_call = PricedCall {
            state,
            book: &self.view.prices,
            tenant: &facts.caller.tenant,
            item: call.item,
            cost_center: &owner.cost_center,
            tag_sources: TagSources { attributes, from_call: Some(&facts.tags) },
            month: month.start,
            at: self.now,
            estimated: call.estimated,
        };
        if let Some(demand) = call.model {
            let (priced, touched) = self.plan_request(call, demand, priced_call, found)?;
            return self.finish(facts, priced, touched, None, path, owner);
        }
        let priced = Priced::of(priced_call, metering.clone(), found)?;
        let mut counting = call.estimated.map(|estimated| Counting::new(estimated, metering.as_deref()));
        let is_call = !call.estimated.is_some_and(Estimated::is_delivered);
        let mut touched = Vec::with_capacity(found.len());
        for (position, TouchedLimit { account, limit }) in found.iter().enumerate() {
            if let Some(counting) = counting.as_mut().filter(|_| limit.measure == Measure::Tokens) {
                let account = self.account_now(account, limit)?;
                if is_call && limit.hard {
                    let bound = priced.most(Measure::Tokens)?.filter(|_| !counting.is_charged);
                    check_remainder(
                        state,
                        &account,
                        limit,
                        bound.unwrap_or(counting.tokens.arguments.into()),
                    )?;
                }
                if counting.is_charged {
                    counting.accounts.push(account);
                    continue;
                }
            }
            if !is_call && limit.measure != Measure::Cost {
                continue;
            }
            let Some(amount) = priced.most(limit.measure)? else { continue };
            let (account, end) = self.account_now(account, limit)?;
            let hold = Hold { account, end, amount };
            touched.push(Touched {
                hold,
                model: models.get(position).cloned().flatten(),
                measure: limit.measure,
                hard: limit.hard,
            });
        }
        self.finish(facts, priced, touched, counting, path, owner)
    }

    fn finish(
        &self,
        facts: &CallFacts<'_>,
        priced: Priced,
        touched: Vec<Touched>,
        counting: Option<Counting>,
        path: &Arc<RolePath>,
        owner: CostOwner,
    ) -> Result<Plan, NotAdmitted> {
        if touched.len() + counting.as_ref().map_or(0, |counting| counting.accounts.len())
            > limits::CALL_ACCOUNTS_MAX
        {
            let detail =
                format!("the call would count on more than {} budgets and limits", limits::CALL_ACCOUNTS_MAX);
            return Err(NotAdmitted { detail: Some(detail), ..Reason::BrokenRule.into() });
        }
        let is_recorded = priced.quote.is_some();
        // A header never hides an agent that an issuer vouches for.
        let may_declare = self.state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS
            && facts
                .caller
                .identity
                .agent
                .as_ref()
                .is_none_or(|agent| AgentId::is_self_registered(agent.as_str()));
        let declared_agent = || AgentId::self_declared(&facts.caller.user_agent).filter(|_| may_declare);
        Ok(Plan {
            priced,
            touched,
            path: path.clone(),
            counting,
            owner: is_recorded.then(|| Arc::new(CostOwner { declared_agent: declared_agent(), ..owner })),
        })
    }

    pub(crate) fn accounts(
        &self,
        call: &CallToAdmit<'_>,
        path: &Arc<RolePath>,
        owner: &CostOwner,
        groups: &[String],
    ) -> Accounts {
        let (state, facts) = (self.state, call.facts);
        let metering = self
            .view
            .prices
            .metering(&facts.caller.tenant, call.item)
            .filter(|_| call.model.is_none())
            .cloned();
        let limits_of_item = |item: &str, model: &str| {
            uses(
                state,
                &CallUse {
                    tenant: &facts.caller.tenant,
                    caller_tenant: &facts.caller.identity.tenant,
                    principal: &facts.caller.identity.principal,
                    project: facts.caller.project.as_ref(),
                    item,
                    upstream: call.upstream,
                    model,
                    owner,
                    groups,
                    path: path.as_ref(),
                },
            )
        };
        let limits_of = |model: &str| limits_of_item(call.item, model);
        // No model of the upstream serves its definitions.
        let serving = metering.as_ref().filter(|_| !call.estimated.is_some_and(Estimated::is_definitions));
        let model = match call.model {
            Some(_) => price_names(call.route.upstream_or_in(state), call.item).1,
            None => serving.map_or("", |metering| &metering.model),
        };
        let mut limits = limits_of(model);
        // A limit on a tool that the provider runs counts the whole request.
        for tool in call.provider_tools() {
            let mut more = limits_of_item(&format!("{}__{PROVIDER_TOOL_PREFIX}{tool}", call.upstream), model);
            more.retain(|limit| limits.iter().all(|known| known.account.limit != limit.account.limit));
            limits.extend(more);
        }
        let mut models = Vec::new();
        // Any declared model may serve the call, so it is held on the budgets of each. INVARIANT: P1
        if let Some(metering) = serving.filter(|metering| !metering.other_models.is_empty()) {
            let of_any_model = limits_of("");
            limits.retain(|limit| of_any_model.contains(limit));
            models.resize(limits.len(), None);
            for (_, model) in metering.models() {
                for limit in limits_of(model) {
                    if !limits.contains(&limit) {
                        limits.push(limit);
                        models.push(Some(model.to_owned()));
                    }
                }
            }
        }
        Accounts { path: path.clone(), owner: owner.clone(), metering, limits, models }
    }

    pub(crate) fn owner(&self, call: &CallToAdmit<'_>, groups: &[String]) -> CostOwner {
        let RouteKey { key, caller_tenant: tenant, principal, project, tenant: payer, .. } = call.route.key();
        let owner =
            CostOwner::of(self.state, payer, Spender { tenant, principal, project, key, groups }, || {
                // Attributes are encrypted only in a tenant with its own key.
                if self.state.tenants.get(tenant)?.value.key.is_some()
                    && let Some(decrypted) = self.personal.attributes(self.state, tenant, principal)
                {
                    return Some(decrypted);
                }
                Some(
                    self.state.principals.get(&(tenant.clone(), principal.clone()))?.value.attributes.clone(),
                )
            });
        let find = || self.state.groups_to_record(payer, tenant, principal);
        let cached = self.has_current_route(call).then(|| call.route.recorded_groups.get_or_init(find));
        CostOwner { groups: cached.map_or_else(find, Clone::clone), ..owner }
    }

    /// Returns the permit that one more MCP session of the tenant needs; nothing if sessions are not limited.
    pub(crate) fn session_permit(&self, tenant: &TenantId) -> Result<Vec<Need>, NotAdmitted> {
        let Some(TouchedLimit { account, limit }) = session_limit(self.state, tenant) else {
            return Ok(Vec::new());
        };
        let (account, end) = self.account_now(&account, &limit)?;
        Ok(vec![Need { account, end, amount: 1 }])
    }

    /// Returns the account of the period that contains `now`: an open one, or that of the calendar.
    pub(crate) fn account_now(
        &self,
        account: &AccountKey,
        limit: &Limit,
    ) -> Result<(AccountKey, TimestampMs), Reason> {
        if let Some((open, found)) = self.state.ledger.account_at(account, self.now) {
            return Ok((open.clone(), found.end));
        }
        let period = self.zones.period(&limit.zone, limit.period, self.now).ok_or(Reason::BrokenRule)?;
        // After a change of zone, the last account reaches into this period, and accounts must not overlap.
        let last = self.state.ledger.accounts.get_prev(&AccountKey { start: self.now, ..account.clone() });
        let start = last
            .filter(|(key, _)| key.is_sibling(account))
            .map_or(period.start, |(_, last)| last.end.max(period.start));
        Ok((AccountKey { start, ..account.clone() }, period.end))
    }
}

impl Plan {
    /// Returns the amounts that the node must hold before the call is sent. An account on which the call costs nothing
    /// needs no slice.
    pub(crate) fn held(&self) -> impl Iterator<Item = &Hold> {
        self.touched
            .iter()
            .filter(|touched| touched.hard && touched.hold.amount > 0)
            .map(|touched| &touched.hold)
    }

    pub(crate) fn needs(&self) -> Vec<Need> {
        self.held().cloned().collect()
    }

    /// Removes accounts whose limit was removed while the call waited. Nothing is held on them, so nothing may be
    /// charged to them as if it were held, even if a new limit takes the old one's place. A limit that became soft
    /// still counts the call. INVARIANT: P1
    pub(crate) fn drop_lifted_limits(&mut self, state: &State, held: &[Hold]) {
        self.touched.retain_mut(|touched| {
            let Hold { account, amount, .. } = &touched.hold;
            if !touched.hard || *amount <= 0 || held.iter().any(|hold| hold.account == *account) {
                return true;
            }
            touched.hard = false;
            limit_of_account(state, account).is_some_and(|limit| !limit.hard)
        });
    }
}
