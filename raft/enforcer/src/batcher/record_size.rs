//! The size of a record in a batch, estimated without encoding it.

use only1mcp_domain::activity::{Caller, Record};
use only1mcp_domain::data_access::DataAccess;
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::limits;
use only1mcp_domain::model::CallFlow;

use crate::priced::{cost_bytes, quote_bytes, tags_bytes};

/// Size of an encrypted slot without its content.
const SLOT_BYTES: usize = 64;
/// Size of the labels of an admission, and of the exposure that it was decided on.
const FLOW_BYTES: usize = 96;

/// Returns an upper bound of a record's encoded size, from the lengths of its texts.
pub(crate) fn approximate_bytes(record: &Record) -> usize {
    const FIXED: usize = 512;
    /// An account's names, its amounts, and their encoding.
    const ACCOUNT_BYTES: usize =
        limits::SLUG_BYTES_MAX + limits::NAME_BYTES_MAX + limits::SUBJECT_BYTES_MAX + 128;
    let caller = |caller: &Caller| {
        let sealed = caller.personal.as_ref().map_or(0, |slot| slot.ciphertext.len() + SLOT_BYTES);
        let agent = caller.agent.as_ref().map_or(0, |agent| agent.as_str().len() + 8);
        let session = if caller.agent_session.is_empty() { 0 } else { caller.agent_session.len() + 8 };
        caller.user_agent.len()
            + agent
            + session
            + caller.request_id.len()
            + sealed
            + 3 * limits::NAME_BYTES_MAX
    };
    FIXED
        + match record {
            Record::Admission(a) => {
                caller(&a.caller)
                    + a.item.len()
                    + a.rules.encrypted_item.as_ref().map_or(0, |item| item.len() + 8)
                    + a.rules.recording.as_ref().map_or(0, |_| 48)
                    + a.role_path.len() * limits::NAME_BYTES_MAX
                    + (a.holds.len() + a.counts.len()) * ACCOUNT_BYTES
                    + a.quote.as_deref().map_or(0, quote_bytes)
                    + tags_bytes(&a.tags)
                    + a.rules.provider_tools.iter().map(|tool| tool.role_path.len() + 2).sum::<usize>()
                        * (limits::NAME_BYTES_MAX + 8)
                    + if a.rules.flow == CallFlow::default() { 0 } else { FLOW_BYTES }
                    + findings_bytes(&a.rules.findings)
                    + a.rules.data.as_deref().map_or(0, data_bytes)
                    + a.owner.as_ref().map_or(0, |owner| {
                        owner.cost_center.len()
                            + owner.team.len()
                            + only1mcp_domain::groups::CallGroups::text(owner.groups.as_ref()).len()
                            + (2 + owner.runs.len()) * limits::NAME_BYTES_MAX
                            + 24
                    })
                    + (a.rules.approvals.len() + a.rules.conditional.len() + a.rules.observed.len())
                        * (limits::NAME_BYTES_MAX + 8)
            }
            Record::Refusal(r) => caller(&r.caller) + r.item.len() + findings_bytes(&r.findings),
            Record::SessionOpened(s) | Record::SessionClosed(s) => {
                caller(&s.caller) + s.client_name.len() + s.client_version.len() + s.protocol_version.len()
            }
            Record::Unauthenticated(u) => {
                u.sources.len() * 64
                    + u.causes.iter().map(|cause| cause.len() + 8).sum::<usize>()
                    + u.provider.as_ref().map_or(0, |(tenant, id)| tenant.as_str().len() + id.as_str().len())
            }
            Record::NodeNotice { detail, .. } => detail.len(),
            Record::Completion(c) => {
                c.taken_out.iter().map(|(what, _)| what.len() + 32).sum::<usize>()
                    + c.charges.len() * ACCOUNT_BYTES
                    + findings_bytes(&c.findings)
                    + c.data.as_deref().map_or(0, data_bytes)
                    + c.cost.as_deref().map_or(0, cost_bytes)
                    + c.model.as_ref().map_or(0, |model| {
                        model.unknown_fields.iter().map(|name| name.len() + 8).sum::<usize>() + 48
                    })
            }
            Record::Delivered(d) => {
                caller(&d.caller)
                    + d.items.iter().map(|(item, _)| item.len() + 32).sum::<usize>()
                    + d.settlement.charges.len() * ACCOUNT_BYTES
                    + d.settlement.cost.as_deref().map_or(0, cost_bytes)
            }
            Record::Ask(ask) => ask.parts.len() * ACCOUNT_BYTES,
            Record::Return(parts) => parts.len() * ACCOUNT_BYTES,
            Record::Alone { .. }
            | Record::Restarted { .. }
            | Record::SettledThrough(_)
            | Record::KeyUsed { .. } => 0,
            Record::AuditRead(read) => caller(&read.caller) + read.asked.len(),
        }
}

fn data_bytes(data: &DataAccess) -> usize {
    /// A hash with its tag and length.
    const SUBJECT_BYTES: usize = 18;
    data.subject_count() * SUBJECT_BYTES + data.classes.len() * 32 + data.purpose.len() + 16
}

fn findings_bytes(findings: &[Finding]) -> usize {
    findings.iter().map(|one| one.rule.as_str().len() + one.kind.len() + one.pointer.len() + 64).sum()
}
