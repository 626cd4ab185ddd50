//! Validation and event descriptions of model aliases.

use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, description, distinct, ensure, list_of};
use crate::decide::split_item;
use crate::ids::{RecordId, TenantId, UpstreamId};
use crate::limits;
use crate::model::{DeclaredModel, KindGroup, KindInfo, ModelAlias, Permission, ReplayImpact};
use crate::state::State;

impl Kind for ModelAlias {
    const INFO: KindInfo = KindInfo::new("model_alias", "model alias")
        .summary("A name for a model and its fallbacks.")
        .listed(KindGroup::Upstreams, 25)
        .columns("targets description")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const PERMISSION: Permission = Permission::ServerModify;
    const BOUND: CountBound = (|_| limits::MODEL_ALIASES_PER_TENANT_MAX, "model aliases in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_MODELS;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([texts([self.tenant.as_str(), self.id.as_str(), &self.description]), texts(&self.targets)])
    }

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).text("description", &self.description);
        object.texts("targets", &self.targets).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        ensure(
            split_item(self.id.as_str()).is_none(),
            "id",
            "contains '__', which is reserved for PROVIDER__MODEL",
        )?;
        description(&self.description)?;
        ensure(!self.targets.is_empty(), "targets", "is empty: name a model as PROVIDER__MODEL")?;
        list_of("targets", self.targets.len(), limits::MODEL_ALIAS_TARGETS_MAX)?;
        for target in &self.targets {
            let is_model = split_item(target)
                .is_some_and(|(id, name)| UpstreamId::new(id).is_ok() && DeclaredModel::is_valid_name(name));
            ensure(is_model, "targets", "has an entry that is not PROVIDER__MODEL")?;
        }
        distinct("targets", &self.targets)
    }
}
