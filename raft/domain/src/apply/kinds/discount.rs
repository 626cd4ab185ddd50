//! Discounts on the cost of calls.

use std::sync::Arc;

use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, LINE_BYTES, displaced_by, sum, sweep_one, texts};
use crate::apply::validate::Check;
use crate::ids::{DiscountId, TenantId};
use crate::limits::DISCOUNTS_PER_TENANT_MAX;
use crate::lookup::{Lifetime, of_tenant};
use crate::model::{KindGroup, KindInfo, Permission, ReplayImpact};
use crate::outcome::Rejection;
use crate::price::{Discount, DiscountKind, check_discounts};
use crate::state::State;

impl Kind for Arc<Discount> {
    const INFO: KindInfo = KindInfo::new("discount", "discount")
        .summary("Reduces token costs by volume, caching or commitment.")
        .listed(KindGroup::Costs, 40)
        .columns("kind valid_from")
        .presets("kind=commitment")
        .impact(ReplayImpact::None);
    const PERMISSION: Permission = Permission::CostBudgetSet;
    /// The discounts of a tenant are checked together.
    const BOUND: CountBound = (|_| usize::MAX, "discounts in one tenant");

    type Options = ();

    fn key(&self) -> (TenantId, DiscountId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        let terms = match &self.kind {
            DiscountKind::Cache(_) | DiscountKind::Commitment(_) => 1,
            DiscountKind::Volume(terms) => terms.tiers.len(),
        };
        sum([texts([self.tenant.as_str(), self.id.as_str()]), terms.saturating_mul(LINE_BYTES)])
    }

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

    fn lifetime(&self) -> Option<Lifetime> {
        let subject = match self.kind {
            DiscountKind::Cache(_) => "cache",
            DiscountKind::Volume(_) => "volume",
            DiscountKind::Commitment(_) => "commitment",
        };
        Some(Lifetime::UntilSuperseded {
            subject: subject.to_owned(),
            valid_from: self.valid_from,
            is_kept: true,
        })
    }

    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.shared_policy_changed(tenant);
    }
}
