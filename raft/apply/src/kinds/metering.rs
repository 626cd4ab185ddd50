//! Meterings, which say how the usage of tools is measured.

use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::Permission;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::price::{Meter, Metering, UsageSource};
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::describe::texts_by_name;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::Check;

impl Kind for Arc<Metering> {
    const PERMISSION: Permission = Permission::CostBudgetSet;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let source = |(meter, source): &(Meter, UsageSource)| match source {
            UsageSource::Counted => format!("{meter}: counted"),
            UsageSource::Pointer(pointer) => format!("{meter}: {pointer}"),
            UsageSource::Difference { of, minus } => format!("{meter}: {of} less {}", minus.join(" less ")),
        };
        let bounds = self.bounds.iter();
        let bounds = bounds.fold(Object::new(), |object, (meter, units)| object.number(meter.code(), units));
        let object = Object::new()
            .text("id", &self.id)
            .text("tools", self.tools.as_str())
            .text("provider", &self.provider)
            .text("model", &self.model)
            .optional("model_pointer", self.model_pointer.as_ref())
            .optional("total_pointer", self.total_pointer.as_ref())
            .texts("usage", self.usage.iter().map(source))
            .object("bounds", bounds);
        let tags = &self.tags;
        let object = if tags.is_empty() { object } else { object.object("tags", texts_by_name(tags)) };
        let others = self.other_models.iter().map(|(provider, model)| format!("{provider}/{model}"));
        let object = if self.other_models.is_empty() { object } else { object.texts("other_models", others) };
        object.bounded()
    }

    fn since_level(&self) -> u32 {
        if self.meters().any(Meter::needs_level_37) {
            return limits::FEATURE_LEVEL_DEFAULTS;
        }
        if self.needs_models_level() {
            return limits::release_35::MODELS;
        }
        if self.other_models.is_empty() { Self::SINCE_LEVEL } else { limits::release_35::COST_BASIS }
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Ok(self.validate()?)
    }

    /// The raised bounds of a metering are forgotten with each change, because they are declared again.
    fn after_put(
        &self,
        change: &mut Change<'_>,
        _old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        change.remove_raised(&self.tenant, &self.id);
        Ok(report)
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        change.remove_raised(&self.tenant, &self.id);
        report
    }

    fn announce(change: &mut Change<'_>, tenant: &TenantId) {
        change.shared_policy_changed(tenant);
    }
}
