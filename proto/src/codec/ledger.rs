//! Accounts, their holds and charges, requests for allowances and returned allowances, and the stored rows.

use only1mcp_domain::activity::{Hold, Return};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::ledger::{Account, AccountKey, Ask, AskPart, Charge, Lent, Waiter};
use only1mcp_domain::limits;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
use super::fields::{enumeration_or_zero, message_list};
use super::messages::{messages, pairs};
use super::parts::{Decoded, Raw as _, Text as _, money, parsed, raw, record, text, write_money};
use crate::log;

impl From<&AccountKey> for log::AccountKey {
    fn from(key: &AccountKey) -> Self {
        Self {
            tenant: key.tenant.to_wire(),
            limit: key.limit.to_string(),
            subject: key.subject.to_string(),
            start_ms: key.start.0,
        }
    }
}

impl TryFrom<log::AccountKey> for AccountKey {
    type Error = DecodeError;

    fn try_from(wire: log::AccountKey) -> Result<Self, DecodeError> {
        check_subject(&wire.subject)?;
        Ok(Self {
            tenant: text("AccountKey.tenant", &wire.tenant)?,
            limit: parsed("AccountKey.limit", &wire.limit)?,
            subject: wire.subject.into(),
            start: TimestampMs(wire.start_ms),
        })
    }
}

pub(super) fn check_subject(subject: &str) -> Decoded<&str> {
    // In the key of a row, a zero byte marks the end of a text.
    if subject.contains('\0') {
        return Err(DecodeError::invalid("AccountKey.subject", "holds a zero byte"));
    }
    if subject.len() > limits::SUBJECT_BYTES_MAX {
        return Err(DecodeError::invalid("AccountKey.subject", "is longer than any subject"));
    }
    Ok(subject)
}

pairs! {
    (AccountKey, i128): log::WaiterPart { account: message, amount: money }
}

messages! {
    Hold <=> log::Hold { account: message, end as end_ms: number, amount: money }
    Charge <=> log::Charge {
        account: message, end as end_ms: number, amount: money, held, beyond: money_or_zero,
    }
    AskPart <=> log::AskPart { account: message, end as end_ms: number, need: money, want: money }
    Ask <=> log::Ask { call: raw, direct, until as until_ms: number, parts: message_list, low_priority, replaces }
    Return <=> log::ReturnedPart { account: message, amount: money }
}

pub(super) fn write_returned(parts: &[Return]) -> log::Returned {
    log::Returned { parts: parts.iter().map(Into::into).collect() }
}

pub(super) fn read_returned(wire: log::Returned) -> Decoded<Vec<Return>> {
    wire.parts.into_iter().map(Return::try_from).collect()
}

pub(super) fn write_account(key: &AccountKey, account: &Account) -> log::AccountRow {
    let lent = |(node, lent): &(NodeId, Lent)| log::Lent {
        node: node.0,
        outstanding: write_money(lent.outstanding),
        forfeited: write_money(lent.forfeited),
    };
    log::AccountRow {
        key: Some(key.into()),
        end_ms: account.end.0,
        posted: write_money(account.posted),
        overrun: write_money(account.overrun),
        ceiling: write_money(account.ceiling),
        level: account.level.into(),
        lent: account.lent.iter().map(lent).collect(),
        measure: enumeration_or_zero::write(&account.measure),
    }
}

pub(super) fn read_account(wire: log::AccountRow) -> Decoded<RowValue> {
    let lent = |wire: log::Lent| {
        let outstanding = money("Lent.outstanding", &wire.outstanding)?;
        let forfeited = money("Lent.forfeited", &wire.forfeited)?;
        Ok((NodeId(wire.node), Lent { outstanding, forfeited }))
    };
    // A binary search finds a node's allowance. Out of order, the search could miss it, and the node would be lent the
    // same amount again.
    if !wire.lent.is_sorted_by(|one, next| one.node < next.node) {
        return Err(DecodeError::invalid(
            "AccountRow.lent",
            "does not name each node once, in ascending order",
        ));
    }
    let level = |_| DecodeError::invalid("AccountRow.level", "is not a valid percentage");
    let account = Account {
        end: TimestampMs(wire.end_ms),
        posted: money("AccountRow.posted", &wire.posted)?,
        overrun: money("AccountRow.overrun", &wire.overrun)?,
        ceiling: money("AccountRow.ceiling", &wire.ceiling)?,
        level: u8::try_from(wire.level).map_err(level)?,
        lent: wire.lent.into_iter().map(lent).collect::<Decoded<_>>()?,
        measure: enumeration_or_zero::read("AccountRow.measure", wire.measure)?,
    };
    Ok(RowValue::Account { key: record("AccountRow.key", wire.key)?, account })
}

pub(super) fn write_waiter((log_index, ordinal): (u64, u32), waiter: &Waiter) -> log::WaiterRow {
    log::WaiterRow {
        log_index,
        ordinal,
        node: waiter.node.0,
        call: waiter.call.to_wire(),
        until_ms: waiter.until.0,
        parts: message_list::write(&waiter.parts),
        low_priority: waiter.low_priority,
    }
}

pub(super) fn read_waiter(wire: log::WaiterRow) -> Decoded<RowValue> {
    let waiter = Waiter {
        node: NodeId(wire.node),
        call: raw("WaiterRow.call", &wire.call)?,
        until: TimestampMs(wire.until_ms),
        parts: message_list::read("WaiterRow.parts", wire.parts)?,
        low_priority: wire.low_priority,
    };
    Ok(RowValue::Waiter { place: (wire.log_index, wire.ordinal), waiter })
}
