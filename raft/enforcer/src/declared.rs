//! Decides on what data declarations require of a call, and finds the subjects in its arguments. INVARIANT: P5

use std::sync::Arc;

use only1mcp_content::pointer::scalars_in_arguments;
use only1mcp_domain::data_access::{DataAccess, DeclaredData, SubjectFinder};
use only1mcp_domain::decide::{Action, ActiveRule, Evidence, Reason};
use only1mcp_domain::inspection::Objection;
use only1mcp_domain::model::{CallPart, Recipient};

use crate::call::NotAdmitted;
use crate::judge::Evaluator;
use crate::routes::CompiledRoute;

/// What an admitted call records because declarations cover its item.
pub(crate) struct DeclaredCall {
    pub(crate) access: Box<DataAccess>,
    /// `None` if no declaration names subjects in results.
    pub(crate) finder: Option<Arc<SubjectFinder>>,
}

impl<'a> Evaluator<'a> {
    /// Decides as [`Evaluator::may_execute`] does, and then by the declarations. A caller whom policy refuses learns
    /// nothing about them.
    pub(crate) fn may_access(
        &self,
        route: &'a CompiledRoute,
    ) -> Result<(Evidence, Option<DeclaredCall>), NotAdmitted> {
        let decided = self.may_execute(route.key().item, &route.found);
        let declared = match &decided {
            // Nobody is asked to approve a call that cannot run. And a call is stale if its inspection was skipped to
            // keep health data from a checker, which is the better explanation.
            Err(why) if !matches!(why.reason, Reason::ApprovalRequired | Reason::Stale) => None,
            Ok(_) | Err(_) => {
                self.declared(route).map(|data| self.check_declared(&data, route)).transpose()?
            }
        };
        Ok((decided?, declared))
    }

    /// Whether the call's content may be shown to the checkers of these rules.
    pub(crate) fn may_inspect(&self, route: &CompiledRoute, rules: &[Arc<ActiveRule>]) -> bool {
        self.declared(route).is_none_or(|data| self.check_checkers(&data, rules).is_ok())
    }

    pub(crate) fn declared(&self, route: &CompiledRoute) -> Option<DeclaredData<'a>> {
        // INVARIANT: P4 (a route that is outdated may not know of a declaration)
        if !route.is_declared && self.view.routes.have(route) {
            return None;
        }
        let (view, facts) = (self.view, self.facts);
        DeclaredData::of(&view.state, &facts.caller.tenant, route.key().item)
    }

    pub(crate) fn check_declared(
        &self,
        data: &DeclaredData<'_>,
        route: &'a CompiledRoute,
    ) -> Result<DeclaredCall, NotAdmitted> {
        let (view, facts, key) = (self.view, self.facts, route.key());
        let refuse = |objection: Objection| NotAdmitted::from(self.denial(&objection));
        let upstream = route.upstream_or_in(&view.state).ok_or(Reason::UpstreamUnknown)?;
        data.check_recipient(Recipient::Upstream(upstream), view.now()).map_err(refuse)?;
        let rules = view.policy.inspection_rules(&route.found, &self.request(Action::Execute(key.item)));
        self.check_checkers(data, &rules).map_err(refuse)?;
        let mut access = data.access(&facts.purpose).map_err(refuse)?;
        if let Some(finder) = data.finder(CallPart::Arguments) {
            let arguments = facts.arguments.as_deref().unwrap_or_default();
            access = finder.find(access, |pointers| scalars_in_arguments(arguments, pointers)).map_err(
                |error| NotAdmitted { detail: Some(error.to_string()), ..Reason::TooManySubjects.into() },
            )?;
        }
        Ok(DeclaredCall { access: Box::new(access), finder: data.finder(CallPart::Result).map(Arc::new) })
    }

    fn check_checkers(&self, data: &DeclaredData<'_>, rules: &[Arc<ActiveRule>]) -> Result<(), Objection> {
        let (view, tenant) = (self.view, &self.facts.caller.tenant);
        let mut checkers = rules.iter().filter_map(|rule| view.state.checker(tenant, &rule.record.checker));
        checkers.try_for_each(|checker| data.check_recipient(Recipient::Checker(checker), view.now()))
    }
}
