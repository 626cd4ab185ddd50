//! Discounts on the cost of calls.

use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits::DISCOUNTS_PER_TENANT_MAX;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::Permission;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::price::{Discount, DiscountKind, check_discounts};
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::json::Object;
use crate::records::{Kind, displaced_by, sweep_one};
use crate::validate::Check;

impl Kind for Arc<Discount> {
    const PERMISSION: Permission = Permission::CostBudgetSet;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let object = match &self.kind {
            DiscountKind::Cache(terms) => Object::new()
                .text("kind", "cache")
                .text("share_above", terms.share_above.to_string())
                .text("factor", terms.factor.to_string()),
            DiscountKind::Volume(terms) => Object::new().text("kind", "volume").texts(
                "tiers",
                terms.tiers.iter().map(|tier| format!("from {}: {}", tier.from, tier.factor)),
            ),
            DiscountKind::Commitment(terms) => {
                Object::new().text("kind", "commitment").text("factor", terms.factor.to_string())
            }
        };
        object
            .text("id", &self.id)
            .number("valid_from_ms", self.valid_from.0)
            .number("version", self.version)
            .bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        self.validate()?;
        let others = of_tenant(&state.discounts, &self.tenant).map(Arc::as_ref);
        let displaced = displaced_by(state, self, DISCOUNTS_PER_TENANT_MAX).map(|(_, id)| id);
        let others = others.filter(|other| other.id != self.id && Some(&other.id) != displaced.as_ref());
        let all: Vec<&Discount> = others.chain([&**self]).collect();
        Ok(check_discounts(&all)?)
    }

    fn accept(&self, change: &mut Change<'_>, _old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        if let Some(key) = displaced_by(change.state, self, DISCOUNTS_PER_TENANT_MAX) {
            sweep_one::<Self>(change, &key);
        }
        Ok(Arc::new(Discount { version: change.log_index, ..Discount::clone(self) }))
    }

    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.shared_policy_changed(tenant);
    }
}
