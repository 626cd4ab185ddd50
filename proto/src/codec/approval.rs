//! Approvals, and their steps in the log.

use only1mcp_domain::model::{Approval, ApprovalChange, ApprovalStatus, ApprovalStep, ApprovalSubject};
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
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
        Self { kind: wanted.kind().to_owned(), name: wanted.name().to_owned(), digest }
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
            _ => {
                return Err(DecodeError::invalid(
                    "Wanted.kind",
                    "is not one of call, role, tool, break_glass",
                ));
            }
        })
    }
}

impl From<&Approval> for model::Approval {
    fn from(approval: &Approval) -> Self {
        Self {
            tenant: approval.tenant.to_wire(),
            id: approval.id.to_wire(),
            principal: approval.principal.to_wire(),
            wanted: Some((&approval.wanted).into()),
            rule: approval.rule.to_wire(),
            rule_revision: approval.rule_revision,
            status: approval.status.name().to_owned(),
            reason: approval.reason.clone(),
            for_ms: approval.for_ms,
            asked_at_ms: approval.asked_at.0,
            ends_at_ms: approval.ends_at.0,
            decided_by: approval.decided_by.clone(),
            answer: approval.answer.clone(),
            grant: write_text(approval.grant.as_ref()),
            secrets: Some((&approval.secrets).into()),
            encrypted_item: approval.encrypted_item.clone(),
            agent: write_text(approval.agent.as_ref()),
            exposed_by: approval.exposed_by.iter().map(Into::into).collect(),
        }
    }
}

impl TryFrom<model::Approval> for Approval {
    type Error = DecodeError;

    fn try_from(wire: model::Approval) -> Decoded<Self> {
        let status = ApprovalStatus::ALL.into_iter().find(|status| status.name() == wire.status);
        Ok(Self {
            tenant: text("Approval.tenant", &wire.tenant)?,
            id: text("Approval.id", &wire.id)?,
            principal: text("Approval.principal", &wire.principal)?,
            wanted: record("Approval.wanted", wire.wanted)?,
            rule: text("Approval.rule", &wire.rule)?,
            rule_revision: wire.rule_revision,
            status: required("Approval.status", status)?,
            reason: wire.reason,
            for_ms: wire.for_ms,
            asked_at: TimestampMs(wire.asked_at_ms),
            ends_at: TimestampMs(wire.ends_at_ms),
            decided_by: wire.decided_by,
            answer: wire.answer,
            grant: optional_text("Approval.grant", wire.grant.as_deref())?,
            secrets: wire.secrets.unwrap_or_default().try_into()?,
            agent: optional_text("Approval.agent", wire.agent.as_deref())?,
            encrypted_item: wire.encrypted_item,
            exposed_by: wire.exposed_by.into_iter().map(TryInto::try_into).collect::<Decoded<_>>()?,
        })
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
