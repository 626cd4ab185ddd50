//! The error for content that is withheld.

use only1mcp_domain::decide::Reason;
use only1mcp_domain::inspection::Objection;
use only1mcp_pipeline::Withheld;

/// Why an answer, or its rest, is withheld. It contains nothing of the answer.
#[derive(Debug)]
pub struct ContentError {
    pub reason: Reason,
    pub message: String,
}

impl ContentError {
    pub(super) fn new(reason: Reason, why: &str) -> Self {
        let code = reason.code();
        let remedy = if reason == Reason::Overloaded {
            "retry later"
        } else {
            "change the request, or ask an administrator"
        };
        let message = format!("the model's answer is withheld ({code}): {why}; {remedy}");
        Self { reason, message }
    }

    pub(super) fn not_checked(why: &str) -> Self {
        Self::new(Reason::InspectionFailed, why)
    }
}

impl From<Objection> for ContentError {
    fn from(Objection { rule, reason, detail }: Objection) -> Self {
        Self::new(reason, &format!("rule {rule}: {detail}"))
    }
}

impl From<Withheld> for ContentError {
    fn from(why: Withheld) -> Self {
        match why {
            Withheld::ByRule(objection) => objection.into(),
            Withheld::Subjects { reason, why } => Self::new(reason, &why),
        }
    }
}
