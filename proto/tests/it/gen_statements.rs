//! Generates the command that closes a month.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::{CloseMonth, ClosedMonth, IssuedStatement};

use crate::random::Gen;

const GROUP: u64 = 435;

impl Gen {
    pub fn close_month_entry(&self) -> Entry {
        let mut g = self.separate(GROUP);
        let month = ClosedMonth {
            tenant: g.tenant_id(),
            id: g.record_id(),
            starts_at_ms: g.number(),
            ends_at_ms: g.number(),
            closed_at_ms: g.number(),
            currency: g.text(),
            usd_per_unit: g.text(),
            markup_percent: g.text(),
            cost_usd: g.text(),
            total: g.text(),
            statements: 9,
            issued_usd: g.text(),
            part_starts: g.list(Gen::number),
            part_sizes: vec![3, 4],
            template_events: 2,
            corrections_through: g.later(Gen::number),
        };
        let statements = g.list(|g| IssuedStatement { cost: -i128::from(g.number()), content: g.text() });
        let command = CloseMonth { month, issued_before: 7, template: g.text(), statements };
        g.entry(Command::CloseMonth(Box::new(command)))
    }
}
