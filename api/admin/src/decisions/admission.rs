//! Adds what a call would meet in the whole admission to the answers about access policy.

use std::sync::Arc;

use only1mcp_domain::decide::{self, Action, Decision, Request, UnspecifiedContext};
use only1mcp_enforcer::Preview;
use only1mcp_proto::admin as pb;
use pb::outlook::Status;

use super::question::AccessQuery;
use crate::call::AdminCall;
use crate::core::Core;
use crate::outlook::{Reader, preview, refused};
use crate::ports::View;

/// Previews calls in one tenant for one reader.
pub(super) struct Admission {
    pub(super) preview: Arc<Preview>,
    pub(super) reader: Reader,
}

impl Admission {
    pub(super) fn of(core: &Core, call: &AdminCall, present: &View, asked: &AccessQuery) -> Self {
        Self {
            preview: Arc::new(preview(core, present)),
            reader: Reader::of(core, call, present, &asked.tenant),
        }
    }

    /// `view` is that of the question's moment. `None` unless it is about a call.
    pub(super) fn of_question(
        &self,
        view: &View,
        asked: &AccessQuery,
        with_all_limits: bool,
    ) -> Option<pb::Outlook> {
        asked.put(view, |mut request| {
            let Action::Execute(item) = request.action else { return None };
            // Each call chooses these.
            let UnspecifiedContext { project, server, agent, .. } = asked.open;
            let agent = agent && request.context.call.agent.is_none();
            request.context.call.unknown =
                UnspecifiedContext { project, server, agent, ..Default::default() };
            if asked.as_of.is_some() {
                request.context.call.exposure =
                    request.context.call.exposure.filter(|_| asked.has_exposure());
                return Some(in_the_past(view, &decide::with_pinned_hints(&view.state, &request)));
            }
            let outlook = self.preview.with_arguments(&request, asked.arguments.as_deref());
            let mut wire = self.reader.to_wire(item, &outlook);
            if with_all_limits {
                wire.limits.extend(self.reader.other_limits(&outlook));
            }
            Some(wire)
        })
    }

    /// The same for a row of a survey. `None` for the past.
    pub(super) fn of_row(&self, asked: &AccessQuery, request: &Request<'_>) -> Option<pb::Outlook> {
        let (Action::Execute(item), None) = (request.action, asked.as_of) else { return None };
        Some(self.reader.to_wire(item, &self.preview.with_arguments(request, asked.arguments.as_deref())))
    }
}

/// Only access policy has a history.
fn in_the_past(view: &View, request: &Request<'_>) -> pb::Outlook {
    match decide::best_case(&view.policy, request) {
        (Decision::Deny(denial), _) => pb::Outlook {
            rule: denial.rule.as_ref().map(ToString::to_string).unwrap_or_default(),
            detail: denial.clause.unwrap_or_default(),
            ..refused(denial.reason)
        },
        (Decision::Allow(_), approvals) => pb::Outlook {
            status: Status::Unknown.into(),
            conditions: decide::ability(&view.policy, &view.state, request)
                .map(|one| one.conditions)
                .unwrap_or_default(),
            approval_rules: approvals.iter().map(ToString::to_string).collect(),
            ..Default::default()
        },
    }
}
