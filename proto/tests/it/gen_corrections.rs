//! Generates batches of corrections and opening balances.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::cost::{
    Adjustment, AdjustmentKind, ChargeChange, CorrectCosts, Correction, CostBasis, CostCharge, CostPosition,
};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::ledger::{EarlierUsage, OpeningBalances, Period};
use only1mcp_domain::money::PicoUsd;

use crate::random::Gen;

impl Gen {
    pub fn correction_entries(&self) -> [Entry; 2] {
        let mut g = self.separate(3_010);
        let (budget, cost) = (g.budget(), g.cost());
        let account = g.account_key();
        let charge = CostCharge { account, measure: Some(budget.measure), amount: -i128::from(g.number()) };
        let correction = Correction {
            record: CostPosition { at: g.time(), index: AuditIndex(g.number()), part: g.number32() },
            adjustment: Adjustment {
                amount: PicoUsd(charge.amount),
                tokens: g.number().into(),
                calls: g.option(|_| -1).unwrap_or(0),
                lines: cost.lines.clone(),
                discounts: cost.discounts.clone(),
                owner: g.later(|g| Some((g.text(), g.text()))),
                parts: g.later(|_| cost.lines.clone()),
                ..Adjustment::new(AdjustmentKind::Reprice, CostBasis::Hold)
            },
            charges: vec![ChargeChange { charge, end: g.time() }],
        };
        let (tenant, if_revision, reason) = (g.tenant_id(), g.number(), g.text());
        let batch = CorrectCosts { tenant, if_revision, corrections: vec![correction], reason };
        let earlier = EarlierUsage {
            period: Period { start: g.time(), end: g.time() },
            through: AuditIndex(g.number()),
            balances_posted: g.number(),
            is_counted: true,
        };
        let balances = vec![(g.text().into(), g.number().into())];
        let opening = OpeningBalances {
            tenant: budget.tenant,
            budget: budget.id,
            earlier,
            balances,
            is_last: true,
            shares: Vec::new(),
        };
        [Command::CorrectCosts(Box::new(batch)), Command::PostOpeningBalances(Box::new(opening))]
            .map(|one| g.entry(one))
    }
}
