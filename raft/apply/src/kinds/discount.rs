//! Discounts on the cost of calls.

use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::Permission;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::price::{Discount, DiscountKind, Validity, check_discounts};
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::price_history;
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
        let object = if self.provider.is_empty() { object } else { object.text("provider", &self.provider) };
        price_history::with_end(object, self.validity)
            .text("id", &self.id)
            .number("valid_from_ms", self.valid_from.0)
            .number("version", self.version)
            .bounded()
    }

    fn since_level(&self) -> u32 {
        let is_older = self.provider.is_empty() && self.validity == Validity::default();
        if is_older { Self::SINCE_LEVEL } else { limits::RELEASE_36 }
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        self.validate()?;
        let count_max = limits::discounts_per_tenant_max(state.feature_level());
        let displaced = displaced_by(state, self, count_max).map(|(_, id)| id);
        let others = of_tenant(&state.discounts, &self.tenant);
        let others = others.filter(|other| other.id != self.id && Some(&other.id) != displaced.as_ref());
        Ok(check_discounts(self, &others.collect::<Vec<_>>(), count_max)?)
    }

    fn accept(&self, change: &mut Change<'_>, _old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let count_max = limits::discounts_per_tenant_max(change.state.feature_level());
        if let Some(key) = displaced_by(change.state, self, count_max) {
            sweep_one::<Self>(change, &key);
        }
        let stored = price_history::insert(change, self, |_| true);
        Ok(Arc::new(Discount { version: change.log_index, ..Discount::clone(&stored) }))
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        price_history::end(change, self);
        report
    }

    fn is_obsolete(&self, state: &State) -> bool {
        price_history::is_obsolete(state, self)
    }

    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.shared_policy_changed(tenant);
    }
}
