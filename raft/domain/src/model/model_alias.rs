//! Model aliases: names for a model and its fallbacks. Policy refers to the targets, so an alias allows nothing.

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
    /// Models as `PROVIDER__NAME`, in the order in which they are tried.
    pub targets: Vec<String>,
}

impl Record for ModelAlias {
    const INFO: KindInfo = KindInfo::new("model_alias", "model alias")
        .summary("A name for a model and its fallbacks.")
        .listed(KindGroup::Upstreams, 25)
        .columns("targets description")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::MODEL_ALIASES_PER_TENANT_MAX, "model aliases in one tenant");

    fn size_bytes(&self) -> usize {
        sum([texts([self.tenant.as_str(), self.id.as_str(), &self.description]), texts(&self.targets)])
    }
}
