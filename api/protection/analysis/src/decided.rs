//! A decision for which facts may be unknown. The evaluator is asked twice: with all that is unknown counting against the
//! caller, and for the caller. The real decision lies between the two answers.

use std::sync::Arc;

use only1mcp_domain::decide::{Action, Arguments, CompiledPolicy, Decision, Hints, Reason, Request};
use only1mcp_domain::model::{FlowLabels, Mask};
use only1mcp_proto::admin as pb;

/// From worst to best for the caller.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Outcome {
    Deny,
    Approval,
    Allow,
}

impl Outcome {
    pub(crate) fn of_refusal(reason: Reason) -> Self {
        let waits = matches!(reason, Reason::ApprovalRequired | Reason::ApprovalRefused);
        if waits { Self::Approval } else { Self::Deny }
    }

    pub fn of(decision: &Decision) -> Self {
        match decision {
            Decision::Allow(_) => Self::Allow,
            Decision::Deny(denial) => Self::of_refusal(denial.reason),
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Deny => "deny",
            Self::Approval => "approval",
            Self::Allow => "allow",
        }
    }

    pub fn to_wire(self) -> i32 {
        i32::from(match self {
            Self::Deny => pb::PolicyOutcome::Deny,
            Self::Approval => pb::PolicyOutcome::Approval,
            Self::Allow => pb::PolicyOutcome::Allow,
        })
    }
}

fn masks(decision: &Decision) -> &[Arc<Mask>] {
    match decision {
        Decision::Allow(evidence) => &evidence.masks,
        Decision::Deny(_) => &[],
    }
}

/// Whether a caller would notice no difference but the reason of a refusal.
pub(crate) fn is_same(one: &Decision, other: &Decision) -> bool {
    let effect = |mask: &Arc<Mask>| Mask { description: String::new(), ..Mask::clone(mask) };
    Outcome::of(one) == Outcome::of(other)
        && (masks(one) == masks(other) || masks(one).iter().map(effect).eq(masks(other).iter().map(effect)))
}

pub struct PartialDecision {
    pub worst: Decision,
    pub best: Decision,
}

impl PartialDecision {
    pub fn of(policy: &CompiledPolicy, request: &Request<'_>) -> Self {
        let decide = |lenient: bool, arguments: Option<&Arguments<'_>>| {
            let mut request = *request;
            request.context.call.lenient = lenient;
            request.context.call.arguments = request.context.call.arguments.or(arguments);
            policy.decide(&request)
        };
        let mut worst = decide(false, None);
        // Arguments that lack a field are refused even by a rule that would only ask for an approval.
        let lacks_arguments =
            matches!(request.action, Action::Execute(_)) && request.context.call.arguments.is_none();
        if lacks_arguments && Outcome::of(&worst) > Outcome::Deny {
            let without_fields = decide(false, Some(&Arguments::new("{}")));
            if Outcome::of(&without_fields) < Outcome::of(&worst) {
                worst = without_fields;
            }
        }
        Self { worst, best: decide(true, None) }
    }

    pub(crate) fn is_certain(&self) -> bool {
        is_same(&self.worst, &self.best)
    }

    pub(crate) fn is_like(&self, other: &Self) -> bool {
        is_same(&self.worst, &other.worst) && is_same(&self.best, &other.best)
    }

    pub fn range(&self) -> std::ops::RangeInclusive<Outcome> {
        Outcome::of(&self.worst)..=Outcome::of(&self.best)
    }

    /// Names the unknown facts on which this decision of `request` depends: those for which some value narrows it.
    pub(crate) fn lacking(&self, policy: &CompiledPolicy, request: &Request<'_>) -> Vec<&'static str> {
        if self.is_certain() {
            return Vec::new();
        }
        let no_fields = Arguments::new("{}");
        let (known, mut trials) = (*request, Vec::new());
        let mut trial = |name, is_unknown: bool, assume: &dyn Fn(&mut Request<'_>)| {
            let mut request = known;
            assume(&mut request);
            trials.extend(is_unknown.then_some((name, request)));
        };
        let call = request.context.call;
        for bits in 0..8 {
            let hints =
                Hints { read_only: bits & 1 != 0, destructive: bits & 2 != 0, open_world: bits & 4 != 0 };
            trial("annotations", call.hints.is_none(), &|request| request.context.call.hints = Some(hints));
        }
        trial("exposure", call.exposure.is_none(), &|request| {
            request.context.call.exposure = Some(FlowLabels::NONE);
        });
        trial("server", call.unknown.server, &|request| request.context.call.unknown.server = false);
        trial("agent", call.unknown.agent, &|request| request.context.call.unknown.agent = false);
        trial("address", call.unknown.ip, &|request| request.context.call.unknown.ip = false);
        trial("second_factor", call.unknown.mfa, &|request| request.context.call.unknown.mfa = false);
        if call.arguments.is_none() {
            let mut request = *request;
            request.context.call.arguments = Some(&no_fields);
            trials.push(("arguments", request));
        }
        let narrows = |(_, request): &&(_, Request<'_>)| !Self::of(policy, request).is_like(self);
        let mut names: Vec<&'static str> = trials.iter().filter(narrows).map(|(name, _)| *name).collect();
        // Where several ways are open, no single fact closes them all.
        if names.is_empty() {
            names = trials.iter().map(|(name, _)| *name).collect();
        }
        names.dedup();
        names
    }

    pub fn to_wire(&self) -> pb::PolicyDecision {
        let mut message = pb::PolicyDecision {
            at_worst: Outcome::of(&self.worst).to_wire(),
            at_best: Outcome::of(&self.best).to_wire(),
            masks: masks(&self.worst).iter().map(|mask| mask.id.to_string()).collect(),
            ..Default::default()
        };
        if let Decision::Deny(denial) = &self.worst {
            message.reason = denial.reason.code().to_owned();
            message.rule = denial.rule.as_ref().map(ToString::to_string).unwrap_or_default();
            message.clause = denial.clause.clone().unwrap_or_default();
        }
        message
    }
}
