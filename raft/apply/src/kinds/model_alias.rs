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
    const SINCE_LEVEL: u32 = limits::release_35::MODELS;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).text("description", &self.description);
        object
            .texts("targets", &self.targets)
            .some_texts("weights", self.weights.iter().map(|(target, weight)| format!("{target}={weight}")))
            .some_texts("priorities", self.priorities.iter().map(|(target, rank)| format!("{target}={rank}")))
            .bounded()
    }

    fn since_level(&self) -> u32 {
        let is_ordered = self.weights.is_empty() && self.priorities.is_empty();
        if is_ordered { Self::SINCE_LEVEL } else { limits::RELEASE_36 }
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        ensure(
            split_item(self.id.as_str()).is_none(),
            "id",
            "contains '__', which is reserved for PROVIDER__MODEL",
        )?;
        description(&self.description)?;
        ensure(!self.targets.is_empty(), "targets", "is empty: name a model as PROVIDER__MODEL")?;
        let targets_max = if state.feature_level() >= limits::RELEASE_36 {
            limits::MODEL_ALIAS_TARGETS_MAX
        } else {
            limits::EARLIER_MODEL_ALIAS_TARGETS_MAX
        };
        list_of("targets", self.targets.len(), targets_max)?;
        for target in &self.targets {
            let is_model = split_item(target)
                .is_some_and(|(id, name)| UpstreamId::new(id).is_ok() && DeclaredModel::is_valid_name(name));
            ensure(is_model, "targets", "has an entry that is not PROVIDER__MODEL")?;
        }
        for (field, by_target) in [("weights", &self.weights), ("priorities", &self.priorities)] {
            let are_targets = by_target.keys().all(|target| self.targets.contains(target));
            ensure(are_targets, field, "has an entry for a model that is not in targets")?;
            ensure(by_target.values().all(|number| *number > 0), field, "has the value 0: the lowest is 1")?;
        }
        distinct("targets", &self.targets)
    }
}
