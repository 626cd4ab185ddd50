//! The Budgets service: budget definitions, the accounts of what was consumed, and allowances lent to nodes.

pub(crate) mod accounts;
pub(crate) mod amount;
pub(crate) mod definitions;
pub(crate) mod earlier;
pub(crate) mod force_close;
pub(crate) mod recall;
