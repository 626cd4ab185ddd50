//! The records of chargeback, and the command that closes a month.

use only1mcp_domain::model::{CloseMonth, ClosedMonth, IssuedStatement, StatementPolicy};

use super::messages::messages;
use crate::model;

messages! {
    StatementPolicy <=> model::StatementPolicy {
        tenant: text, id: text, zone, currency, markup_percent, title, issuer, note, template,
    }
    ClosedMonth <=> model::ClosedMonth {
        tenant: text, id: text, starts_at_ms, ends_at_ms, closed_at_ms, currency, usd_per_unit, markup_percent, cost_usd,
        total, statements, issued_usd, part_starts, part_sizes, template_events, corrections_through,
    }
    CloseMonth <=> model::CloseMonth { month: message, issued_before, template, statements: message_list }
    IssuedStatement <=> model::IssuedStatement { cost: money, content }
}
