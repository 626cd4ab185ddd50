//! Decides on the tools that a provider would run for a model call. They bypass the gateway, so each is decided in
//! advance, as an item of its own. INVARIANT: P5

use std::collections::BTreeSet;

use crate::activity::ProviderToolAccess;
use crate::decide::evaluate::DenialDetail;
use crate::decide::{Action, CompiledPolicy, Decision, Denial, Evidence, Reason, Request, split_item};
use crate::ids::RuleId;
use crate::limits::{PROVIDER_TOOL_BYTES_MAX, PROVIDER_TOOLS_MAX, RULES_OF_CALL_MAX};
use crate::model::{CallFlow, PROVIDER_TOOL_PREFIX};

/// Returns the exposed name of a provider's tool of this type.
pub fn provider_tool_item(provider: &str, tool: &str) -> String {
    format!("{provider}__{PROVIDER_TOOL_PREFIX}{tool}")
}

impl CompiledPolicy {
    /// Runs step 12, and adds its results to the model's evidence.
    pub(super) fn pass_provider_tools(
        &self,
        request: &Request<'_>,
        mut evidence: Evidence,
    ) -> Result<Evidence, DenialDetail> {
        let (provider, _) = request.action.item().and_then(split_item).ok_or(Reason::UpstreamUnknown)?;
        let tools: BTreeSet<&String> = request.context.call.provider_tools.iter().collect();
        if tools.len() > PROVIDER_TOOLS_MAX {
            return Err(refusal(format!("at most {PROVIDER_TOOLS_MAX} types of provider tools are allowed")));
        }
        for tool in tools {
            if !is_valid_type(tool) {
                return Err(refusal("the type of a tool is not a valid name".to_owned()));
            }
            let item = provider_tool_item(provider, tool);
            let mut of_tool = Request { action: Action::Execute(&item), ..*request };
            of_tool.context.call.provider_tools = &[];
            match self.decide(&of_tool) {
                Decision::Allow(allowed) => evidence.add_provider_tool(tool, allowed),
                Decision::Deny(denial) => return Err(refusal_of(&item, denial)),
            }
        }
        // `apply` could not check them all again.
        if evidence.conditional.len() > RULES_OF_CALL_MAX {
            return Err(Reason::BrokenRule.into());
        }
        evidence.observed.truncate(RULES_OF_CALL_MAX);
        Ok(evidence)
    }
}

impl Evidence {
    fn add_provider_tool(&mut self, tool: &str, allowed: Self) {
        let Self { path, mfa_waived, conditional, observed, flow, .. } = allowed;
        self.provider_tools.push(ProviderToolAccess {
            tool: tool.to_owned(),
            grant: path.grant.clone(),
            role_path: path.roles.clone(),
        });
        self.mfa_waived |= mfa_waived;
        merge(&mut self.conditional, conditional);
        merge(&mut self.observed, observed);
        // INVARIANT: P9 (what the tool reads reaches the caller in the model's answer)
        self.flow = CallFlow {
            labels: self.flow.labels.union(flow.labels),
            exposure_ms: self.flow.exposure_ms.max(flow.exposure_ms),
            decided_on: self.flow.decided_on.or(flow.decided_on),
        };
    }
}

fn merge(rules: &mut Vec<RuleId>, more: Vec<RuleId>) {
    rules.extend(more);
    rules.sort_unstable();
    rules.dedup();
}

/// Types appear in audit events, so they must not be free text.
fn is_valid_type(tool: &str) -> bool {
    (1..=PROVIDER_TOOL_BYTES_MAX).contains(&tool.len())
        && tool.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

fn refusal(clause: String) -> DenialDetail {
    DenialDetail { clause: Some(clause), ..Reason::ProviderToolNotAllowed.into() }
}

fn refusal_of(item: &str, Denial { reason, rule, path, clause, .. }: Denial) -> DenialDetail {
    let clause = match (reason, clause) {
        (Reason::NoPermission, _) => format!("the request needs ProviderToolUse({item})"),
        (_, Some(clause)) => format!("{item} is refused with {}: {clause}", reason.code()),
        (_, None) => format!("{item} is refused with {}", reason.code()),
    };
    DenialDetail { rule, path, ..refusal(clause) }
}
