//! Budgets.

use only1mcp_domain::model::{Budget, BudgetOverride, BudgetScope, Dimension, Measure, PeriodKind};

use crate::codec::messages::messages;
use crate::codec::parts::wire_enum;
use crate::model;

wire_enum!(Measure, model::Measure, "Measure", [Cost, Tokens, Calls]);
wire_enum!(
    PeriodKind,
    model::PeriodKind,
    "PeriodKind",
    [Minute, Hour, Day, Week, Month, Quarter, Year, Total]
);
wire_enum!(
    Dimension,
    model::Dimension,
    "Dimension",
    [Principal, Project, Tool, Upstream, Model, CostCenter, Group, Team, Key]
);

messages! {
    BudgetScope <=> model::BudgetScope {
        project: optional_text, principal: optional_text, tools: optional_text, upstream: optional_text,
        model, cost_center, group, team, key: optional_text,
    }
    BudgetOverride <=> model::BudgetOverride {
        tenant: text, id: text, budget: text, subject, amount, expires_at as expires_at_ms: optional_number,
    }
    Budget <=> model::Budget {
        tenant: text, id: text, scope: message, per: optional_enumeration, measure: enumeration,
        period: enumeration, zone, amount: money, hard, description, created_at as created_at_ms: number,
        created_by, earlier: optional_message, is_tier,
    }
}
