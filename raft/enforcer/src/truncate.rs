//! Truncates the texts of records before they are journaled. Every node would refuse a batch with a longer text
//! forever, so no caller may be able to cause one.

use only1mcp_domain::activity::{Caller, Record};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::limits;

/// The longest name of an item: an upstream's id, the separator, and a resource's URI.
pub(crate) const ITEM_BYTES_MAX: usize = limits::SLUG_BYTES_MAX + 2 + limits::RESOURCE_URI_BYTES_MAX;

/// Marks a truncated text.
const ELLIPSIS: &str = "…";

pub(crate) fn truncate_texts(record: &mut Record) {
    let text = limits::EVENT_TEXT_BYTES_MAX;
    match record {
        Record::Admission(admission) => {
            truncate_caller(&mut admission.caller);
            truncate(&mut admission.item, ITEM_BYTES_MAX);
        }
        Record::Refusal(refusal) => {
            truncate_caller(&mut refusal.caller);
            truncate(&mut refusal.item, ITEM_BYTES_MAX);
        }
        Record::SessionOpened(event) | Record::SessionClosed(event) => {
            truncate_caller(&mut event.caller);
            truncate(&mut event.client_name, text);
            truncate(&mut event.client_version, text);
            truncate(&mut event.protocol_version, text);
        }
        Record::Delivered(delivered) => truncate_caller(&mut delivered.caller),
        Record::NodeNotice { detail, .. } => truncate(detail, text),
        // Their names are checked or are digests within the bound.
        Record::Alone { .. }
        | Record::Ask(_)
        | Record::Return(_)
        | Record::Restarted { .. }
        | Record::SettledThrough(_) => {}
        Record::AuditRead(read) => {
            truncate_caller(&mut read.caller);
            truncate(&mut read.asked, text);
        }
        Record::Completion(_) | Record::Unauthenticated(_) | Record::KeyUsed { .. } => {}
    }
}

/// Returns the caller whose personal data a record holds.
pub(crate) fn caller_of(record: &mut Record) -> Option<&mut Caller> {
    match record {
        Record::Admission(admission) => Some(&mut admission.caller),
        // A decoy key has no owner. Its source is kept like those of other failed authentications.
        Record::Refusal(refusal) if refusal.reason == Reason::DecoyKey => None,
        Record::Refusal(refusal) => Some(&mut refusal.caller),
        Record::SessionOpened(event) | Record::SessionClosed(event) => Some(&mut event.caller),
        Record::AuditRead(read) => Some(&mut read.caller),
        Record::NodeNotice { .. }
        | Record::Alone { .. }
        | Record::Ask(_)
        | Record::Return(_)
        | Record::Restarted { .. }
        | Record::SettledThrough(_)
        | Record::Completion(_)
        | Record::Delivered(_)
        | Record::Unauthenticated(_)
        | Record::KeyUsed { .. } => None,
    }
}

fn truncate_caller(caller: &mut Caller) {
    truncate(&mut caller.user_agent, limits::EVENT_TEXT_BYTES_MAX);
    truncate(&mut caller.request_id, limits::EVENT_TEXT_BYTES_MAX);
}

/// Truncates `text` to `bytes_max` and marks it, if it is longer.
pub(crate) fn truncate(text: &mut String, bytes_max: usize) {
    if text.len() <= bytes_max {
        return;
    }
    let mut end = bytes_max.saturating_sub(ELLIPSIS.len());
    while !text.is_char_boundary(end) {
        end = end.saturating_sub(1);
    }
    text.truncate(end);
    text.push_str(ELLIPSIS);
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::activity::{AuditRead, AuditReadKind};
    use only1mcp_domain::ids::{PrincipalId, TenantId};
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    #[test]
    fn texts_of_an_audit_read_are_truncated() {
        let long = "x".repeat(limits::EVENT_TEXT_BYTES_MAX + 1);
        let mut record = Record::AuditRead(Box::new(AuditRead {
            kind: AuditReadKind::Query,
            caller: Caller {
                user_agent: long.clone(),
                request_id: long.clone(),
                ..Caller::new(TenantId::system(), PrincipalId::new("root").unwrap())
            },
            tenant: TenantId::system(),
            everyone: true,
            asked: long,
            events: 0,
            count: 1,
            first_at: TimestampMs(1),
            last_at: TimestampMs(1),
        }));
        truncate_texts(&mut record);
        let Record::AuditRead(read) = record else { panic!("another record") };
        for text in [&read.asked, &read.caller.user_agent, &read.caller.request_id] {
            assert!(text.len() <= limits::EVENT_TEXT_BYTES_MAX && text.ends_with(ELLIPSIS), "{text}");
        }
    }

    #[test]
    fn only_longer_texts_are_truncated_and_marked() {
        let mut fits = "a".repeat(10);
        truncate(&mut fits, 10);
        assert_eq!(fits, "a".repeat(10));
        let mut long = "a".repeat(11);
        truncate(&mut long, 10);
        assert_eq!(long, format!("{}…", "a".repeat(7)));
        // Never in the middle of a character.
        let mut wide = "ä".repeat(6);
        truncate(&mut wide, 10);
        assert_eq!(wide, "äää…");
    }
}
