//! Approvals, and their steps in the log.

use only1mcp_domain::ledger::BudgetIncrease;
use only1mcp_domain::model::{Approval, ApprovalChange, ApprovalStatus, ApprovalStep, ApprovalSubject};
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
use super::messages::{codecs, messages};
use super::parts::{Decoded, Raw as _, Text as _, optional_text, raw, record, required, text, write_text};
use crate::log::approval_change::{Ask, Decide, End, Park, Step};
use crate::{log, model};

impl From<&ApprovalSubject> for model::Wanted {
    fn from(wanted: &ApprovalSubject) -> Self {
        let digest = if let ApprovalSubject::Call { digest, .. } = wanted {
            digest.to_wire()
        } else {
            Default::default()
        };
        let increase = wanted.increase().map(|one| model::BudgetIncrease {
            budget: one.budget.to_wire(),
            subject: one.subject.clone(),
            units: one.amount.to_string(),
            until_ms: one.until.0,
        });
        Self { kind: wanted.kind().to_owned(), name: wanted.name().to_owned(), digest, increase }
    }
}

impl TryFrom<model::Wanted> for ApprovalSubject {
    type Error = DecodeError;

    fn try_from(wire: model::Wanted) -> Decoded<Self> {
        Ok(match wire.kind.as_str() {
            "call" => Self::Call { digest: raw("Wanted.digest", &wire.digest)?, item: wire.name },
            "role" => Self::Role(text("Wanted.name", &wire.name)?),
            "tool" => Self::Tool(wire.name),
            "break_glass" => Self::BreakGlass(text("Wanted.name", &wire.name)?),
            "budget" => {
                let increase = required("Wanted.increase", wire.increase)?;
                Self::Budget(Box::new(BudgetIncrease {
                    budget: text("BudgetIncrease.budget", &increase.budget)?,
                    subject: increase.subject,
                    amount: required("BudgetIncrease.units", increase.units.parse().ok())?,
                    until: TimestampMs(increase.until_ms),
                    name: wire.name,
                }))
            }
            _ => {
                return Err(DecodeError::invalid(
                    "Wanted.kind",
                    "is not one of call, role, tool, break_glass, budget",
                ));
            }
        })
    }
}

codecs! {
    status[] ApprovalStatus => String,
        |value| value.name().to_owned(),
        |what, wire| required(what, ApprovalStatus::ALL.into_iter().find(|status| status.name() == wire));
}

messages! {
    Approval <=> model::Approval {
        tenant: text, id: text, principal: text, wanted: message, rule: text, rule_revision, status: status, reason,
        for_ms, asked_at as asked_at_ms: number, ends_at as ends_at_ms: number, decided_by, answer,
        grant: optional_text, secrets: message_or_empty, agent: optional_text, encrypted_item, exposed_by: message_list,
        issued_key: optional_text,
    }
}

impl From<&ApprovalChange> for log::ApprovalChange {
    fn from(change: &ApprovalChange) -> Self {
        let step = match change.step.clone() {
            ApprovalStep::Park { item, digest, rule, secrets, agent } => Step::Park(Park {
                item,
                digest: digest.to_wire(),
                rule: rule.to_wire(),
                secrets: Some((&secrets).into()),
                agent: write_text(agent.as_ref()),
            }),
            ApprovalStep::Ask { wanted, for_ms, reason } => {
                Step::Ask(Ask { wanted: Some((&wanted).into()), for_ms, reason })
            }
            ApprovalStep::Decide { approves, reason, standing_ms, on_behalf_of } => Step::Decide(Decide {
                approves,
                reason,
                standing_ms,
                on_behalf_of: write_text(on_behalf_of.as_ref()),
            }),
            ApprovalStep::End => Step::End(End {}),
        };
        Self {
            tenant: change.tenant.to_wire(),
            id: change.id.to_wire(),
            encrypted_item: change.encrypted_item.clone(),
            step: Some(step),
        }
    }
}

impl TryFrom<log::ApprovalChange> for ApprovalChange {
    type Error = DecodeError;

    fn try_from(wire: log::ApprovalChange) -> Decoded<Self> {
        let step = match required("ApprovalChange.step", wire.step)? {
            Step::Park(Park { item, digest, rule, secrets, agent }) => ApprovalStep::Park {
                item,
                digest: raw("Park.digest", &digest)?,
                rule: text("Park.rule", &rule)?,
                secrets: record("Park.secrets", secrets)?,
                agent: optional_text("Park.agent", agent.as_deref())?,
            },
            Step::Ask(Ask { wanted, for_ms, reason }) => {
                ApprovalStep::Ask { wanted: record("Ask.wanted", wanted)?, for_ms, reason }
            }
            Step::Decide(Decide { approves, reason, standing_ms, on_behalf_of }) => {
                let on_behalf_of = optional_text("Decide.on_behalf_of", on_behalf_of.as_deref())?;
                ApprovalStep::Decide { approves, reason, standing_ms, on_behalf_of }
            }
            Step::End(End {}) => ApprovalStep::End,
        };
        Ok(Self {
            tenant: text("ApprovalChange.tenant", &wire.tenant)?,
            id: text("ApprovalChange.id", &wire.id)?,
            encrypted_item: wire.encrypted_item,
            step,
        })
    }
}
