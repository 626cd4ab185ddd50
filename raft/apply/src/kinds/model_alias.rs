//! Validation and event descriptions of model aliases.

use only1mcp_domain::decide::split_item;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{DeclaredModel, ModelAlias, Permission};
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description, distinct, ensure, list_of};

impl Kind for ModelAlias {
    const PERMISSION: Permission = Permission::ServerModify;
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_MODELS;

    type Options = ();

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
