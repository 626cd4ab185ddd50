//! Model aliases: names for pools of models. Policy refers to the targets, so an alias allows nothing.

use std::collections::BTreeMap;

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ModelAlias {
    /// Aliases of `system` are shared. A tenant's own alias wins over a shared one.
    pub tenant: TenantId,
    pub id: RecordId,
    pub description: String,
    /// Models as `PROVIDER__NAME`.
    pub targets: Vec<String>,
    /// By target. See [`TargetRank::of`] for the defaults of these two.
    pub weights: BTreeMap<String, u32>,
    pub priorities: BTreeMap<String, u32>,
}

/// The lowest priority that has an available target gets the traffic. Its targets share it by weight.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TargetRank {
    pub priority: u32,
    pub weight: u32,
}

impl TargetRank {
    /// Returns the rank of each target. Without a priority, a target is the fallback of the one before it, unless both
    /// have a weight.
    pub fn of(
        targets: &[String],
        weights: &BTreeMap<String, u32>,
        priorities: &BTreeMap<String, u32>,
    ) -> Vec<Self> {
        let (mut priority, mut follows_weight) = (0_u32, false);
        let rank = |target| {
            let weight = weights.get(target).copied();
            let next = priority.saturating_add(u32::from(!follows_weight || weight.is_none()));
            (priority, follows_weight) = (priorities.get(target).copied().unwrap_or(next), weight.is_some());
            Self { priority, weight: weight.unwrap_or(1) }
        };
        targets.iter().map(rank).collect()
    }
}

impl Record for ModelAlias {
    const INFO: KindInfo = KindInfo::new("model_alias", "model alias")
        .summary("A name for models that share traffic, and for their fallbacks.")
        .listed(KindGroup::Upstreams, 25)
        .columns("targets description")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::MODEL_ALIASES_PER_TENANT_MAX, "model aliases in one tenant");

    fn size_bytes(&self) -> usize {
        let targets = self.targets.iter().chain(self.weights.keys()).chain(self.priorities.keys());
        sum([texts([self.tenant.as_str(), self.id.as_str(), &self.description]), texts(targets)])
    }
}
