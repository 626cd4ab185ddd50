//! Plans the holds of a previewed call, and compares them with what is posted.

use std::sync::Arc;

use only1mcp_cluster::ModelDemand;
use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::{self, Decision, Evidence, Reason, Request, RolePath, split_item};
use only1mcp_domain::ids::{CallId, Digest};
use only1mcp_domain::ledger::{TouchedLimit, session_limit};
use only1mcp_domain::limits;
use only1mcp_domain::model::{BudgetScope, Measure, ModelApi, PROVIDER_TOOL_PREFIX};

use super::outlook::{LimitUse, Note, Outlook};
use super::steps::{Preview, TrialCall};
use crate::call::{CallToAdmit, NotAdmitted};
use crate::estimates::Estimated;
use crate::local_allowances::permanent_shortage;
use crate::needs::Terms;
use crate::routes::RouteKey;

impl Preview {
    /// Tries the role paths as `fallback.rs` does. A project that is left open may be any of the caller's.
    pub(super) fn fit_any_path(
        &self,
        call: &TrialCall<'_>,
        request: &Request<'_>,
        decided: &Evidence,
        outlook: &mut Outlook,
    ) -> Result<(), NotAdmitted> {
        self.fit_paths(call, request, decided, outlook)?;
        if !request.context.call.unknown.project {
            return Ok(());
        }
        let caller = self.state.principals.get(&(request.caller_tenant.clone(), request.principal.clone()));
        for project in caller.into_iter().flat_map(|caller| &caller.value.projects) {
            let (mut call, mut request) = (call.clone(), *request);
            call.facts.caller.to_mut().project = Some(project.clone());
            (request.context.project, request.context.call.unknown.project) = (Some(project), false);
            if let (Decision::Allow(decided), _) = decide::best_case(&self.policy, &request)
                && let Err(why) = self.fit_paths(&call, &request, &decided, &mut Outlook::default())
            {
                outlook
                    .conditions
                    .push(Note::new(format!("not in project {project} ({})", why.reason.code())));
            }
        }
        Ok(())
    }

    fn fit_paths(
        &self,
        call: &TrialCall<'_>,
        request: &Request<'_>,
        decided: &Evidence,
        outlook: &mut Outlook,
    ) -> Result<(), NotAdmitted> {
        // A path without conditions is the one that an ordinary call takes.
        let approvals = outlook.approvals.clone();
        let mut strict = *request;
        (strict.context.call.lenient, strict.context.call.approved) = (false, approvals.as_slice());
        let (decided, certain) = match self.policy.decide(&strict) {
            Decision::Allow(evidence) => (evidence, strict),
            Decision::Deny(_) => (decided.clone(), *request),
        };
        let exceeded = match self.fit(call, &decided.path, outlook) {
            Err(why) if why.depends_on_path() => why,
            other => return other,
        };
        let first_limits = std::mem::take(&mut outlook.limits);
        for (request, is_certain) in [(certain, true), (*request, false)] {
            for other in
                self.policy.alternatives(&request, &decided).into_iter().take(limits::PATHS_TRIED_MAX)
            {
                let result = self.fit(call, &other.path, outlook);
                if result.as_ref().is_err_and(NotAdmitted::depends_on_path) {
                    continue;
                }
                if !is_certain {
                    let text = format!(
                        "only under the conditions of grant {}: the others are at their limit",
                        other.path.grant
                    );
                    outlook.conditions.push(Note::new(text));
                }
                return result;
            }
        }
        outlook.limits = first_limits;
        Err(exceeded)
    }

    /// Replaces the limits of `outlook` by those of `path`.
    pub(super) fn fit(
        &self,
        call: &TrialCall<'_>,
        path: &Arc<RolePath>,
        outlook: &mut Outlook,
    ) -> Result<(), NotAdmitted> {
        let Some(provider) = call.upstream.model_provider() else {
            self.plan(call, None, path, outlook)?;
            if session_limit(&self.state, &call.facts.caller.tenant)
                .is_some_and(|found| found.limit.amount == 0)
            {
                outlook
                    .conditions
                    .push(Note::new("only without an MCP session: the tenant's quota allows none"));
            }
            return Ok(());
        };
        if split_item(call.item).is_some_and(|(_, name)| name.starts_with(PROVIDER_TOOL_PREFIX)) {
            outlook
                .conditions
                .push(Note::new("only in a model call that is admitted, including this tool's fee"));
            return Ok(());
        }
        let tokens = if call.facts.arguments.is_some() {
            1
        } else {
            call.facts.input_bytes.div_ceil(limits::CONTEXT_BYTES_PER_TOKEN)
        };
        let demand = |choices| ModelDemand {
            input_tokens_max: tokens,
            input_tokens_estimate: tokens,
            choices,
            searches: Some(0),
            ..ModelDemand::default()
        };
        match self.plan(call, Some(&demand(1)), path, outlook) {
            // Embeddings need no price for output.
            Err(why) if why.reason == Reason::NoPrice && provider.serves(ModelApi::Embeddings) => {
                self.plan(call, Some(&demand(0)), path, outlook)?;
                outlook.conditions.push(Note::new("only for embeddings: output has no price"));
            }
            other => other?,
        }
        if outlook.limits.iter().any(|one| one.limit.hard && one.limit.measure != Measure::Calls) {
            outlook.notes.push(Note::new("a long request must fit into what is left of each limit"));
        }
        Ok(())
    }

    fn plan(
        &self,
        trial: &TrialCall<'_>,
        model: Option<&ModelDemand>,
        path: &Arc<RolePath>,
        outlook: &mut Outlook,
    ) -> Result<(), NotAdmitted> {
        let (state, view, facts) = (&*self.state, self.view(), &trial.facts);
        let route = view.route(RouteKey::new(&facts.caller, &trial.upstream.id, trial.item));
        let call = CallToAdmit {
            id: CallId::default(),
            facts,
            kind: if model.is_some() { ItemKind::Model } else { ItemKind::Tool },
            item: trial.item,
            upstream: &trial.upstream.id,
            route: &route,
            argument_digest: Digest::default(),
            estimated: facts.argument_tokens.map(Estimated::Arguments),
            model,
            crowding: None,
        };
        let terms = Terms { state, view, personal: &*self.personal, zones: &*self.zones, now: trial.now };
        let mut groups = terms.groups(&call).into_owned();
        let assumed = trial.scope.group.iter().map(|text| {
            let group = state.groups_referred_to(&call.facts.caller.tenant, text).pop();
            group.map_or_else(|| text.clone(), |group| group.id.to_string())
        });
        groups.extend(assumed);
        let mut owner = terms.owner(&call, &groups);
        let BudgetScope { cost_center, team, key, .. } = trial.scope.clone();
        owner.cost_center = cost_center.unwrap_or(owner.cost_center);
        (owner.team, owner.key) = (team.unwrap_or(owner.team), key.or(owner.key));
        outlook.limits.clear();
        for TouchedLimit { account, limit } in terms.accounts(&call, path, &owner, &groups).limits {
            let (account, end) = terms.account_now(&account, &limit)?;
            let used = state.ledger.accounts.get(&account).map_or(0, |found| found.posted);
            outlook.limits.push(LimitUse { account, end, limit, used, needed: 0 });
        }
        let needs = terms.plan_for(&call, path, owner, &groups)?.needs();
        for one in &mut outlook.limits {
            one.needed = needs.iter().find(|need| need.account == one.account).map_or(0, |need| need.amount);
        }
        permanent_shortage(state, &needs).map_or(Ok(()), |shortage| Err(shortage.into()))
    }
}
