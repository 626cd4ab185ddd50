//! Meterings, which say how the usage of tools is measured.

use std::sync::Arc;

use crate::apply::audit::Report;
use crate::apply::change::Change;
use crate::apply::describe::texts_by_name;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, LINE_BYTES, sum, texts};
use crate::apply::validate::Check;
use crate::ids::{MeteringId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, Permission, ReplayImpact};
use crate::outcome::Rejection;
use crate::price::{Meter, Metering, UsageSource};
use crate::state::State;

impl Kind for Arc<Metering> {
    const INFO: KindInfo = KindInfo::new("metering", "metering")
        .summary("Which usage of a tool is counted, and where its responses report it.")
        .listed(KindGroup::Costs, 30)
        .columns("tools provider model")
        .main("id tools provider model usage bounds")
        .impact(ReplayImpact::None);
    const PERMISSION: Permission = Permission::CostBudgetSet;
    const BOUND: CountBound = (limits::meterings_per_tenant_max, "meterings in one tenant");

    type Options = ();

    fn key(&self) -> (TenantId, MeteringId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        let usage = self.usage.iter().map(|(_, source)| {
            let pointers = match source {
                UsageSource::Counted => 0,
                UsageSource::Pointer(pointer) => texts([pointer]),
                UsageSource::Difference { of, minus } => sum([texts([of]), texts(minus)]),
            };
            pointers.saturating_add(LINE_BYTES)
        });
        let own = [self.tenant.as_str(), self.id.as_str(), self.tools.as_str(), &self.provider, &self.model];
        sum([
            texts(own),
            texts(self.model_pointer.iter().chain(&self.total_pointer)),
            texts(self.other_models.iter().flat_map(|(provider, model)| [provider, model])),
            sum(usage),
            self.bounds.iter().count().saturating_mul(LINE_BYTES),
            texts(self.tags.iter().flat_map(|(key, value)| [key, value])),
        ])
    }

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
        if self.needs_models_level() {
            return limits::FEATURE_LEVEL_MODELS;
        }
        if self.other_models.is_empty() { Self::SINCE_LEVEL } else { limits::FEATURE_LEVEL_COST_BASIS }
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
