//! Finds the limits that admit a call without arguments, but not an ordinary short one.

use only1mcp_domain::decide::Reason;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Measure, Quota};

use super::outlook::{Note, Obstacle, Outlook};
use super::steps::{Preview, TrialCall};
use crate::call::NotAdmitted;

/// The tokens of one short argument.
const SHORT_CALL_TOKENS: u64 = 8;

impl Preview {
    /// Runs `fit` on the call. If its arguments are unknown and room is tight, it also tries a short argument.
    pub(super) fn fit_with_input(
        &self,
        call: &TrialCall<'_>,
        outlook: &mut Outlook,
        fit: impl Fn(&TrialCall<'_>, &mut Outlook) -> Result<(), NotAdmitted>,
    ) -> Result<(), NotAdmitted> {
        fit(call, outlook)?;
        if call.facts.arguments.is_some() || !self.is_tight(call, outlook) {
            return Ok(());
        }
        let (mut short, mut trial) = (call.clone(), outlook.clone());
        short.facts.input_bytes = SHORT_CALL_TOKENS * limits::CONTEXT_BYTES_PER_TOKEN;
        short.facts.argument_tokens = call.facts.argument_tokens.and(Some(SHORT_CALL_TOKENS));
        if let Err(why) = self.check_item(&short, &mut trial).and_then(|()| fit(&short, &mut trial)) {
            let limit = if why.reason == Reason::ContextExceeded {
                "the quota max_context_size"
            } else {
                "a token limit"
            };
            let text =
                format!("only with almost no input: {limit} refuses other calls ({})", why.reason.code());
            outlook.conditions.push(Note::new(text.clone()));
            outlook.refusal_with_input = Some(Obstacle { detail: text, ..Obstacle::new(why, &trial.limits) });
        }
        Ok(())
    }

    fn is_tight(&self, call: &TrialCall<'_>, outlook: &Outlook) -> bool {
        let context =
            self.state.tenants.get(&call.facts.caller.tenant).map(|one| one.value.quotas.max_context_size);
        matches!(context, Some(Quota::AtMost(max)) if max < SHORT_CALL_TOKENS)
            || outlook.limits.iter().any(|one| {
                let room = one.limit.amount.saturating_sub(one.used).saturating_sub(one.needed);
                one.limit.hard && one.limit.measure == Measure::Tokens && room < i128::from(SHORT_CALL_TOKENS)
            })
    }
}
