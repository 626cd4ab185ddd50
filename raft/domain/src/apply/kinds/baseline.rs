//! Stores the baselines that the evaluation of an alert reports.

use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, ensure, invalid, list, list_of, text};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{Alert, AlertEvaluation, Baseline, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::state::State;

/// The longest encoding of a 64-bit number.
const VALUE_BYTES: usize = 10;

pub(super) fn store(change: &mut Change<'_>, alert: &Alert, found: &AlertEvaluation) -> Check {
    let count = found.baselines.len().saturating_add(found.forgotten_baselines.len());
    if count == 0 {
        return Ok(());
    }
    ensure(alert.watch().learns(), "baselines", "are not kept for this watch")?;
    list("baselines", count)?;
    let prefix = format!("{}/", alert.id);
    for id in &found.forgotten_baselines {
        ensure(id.as_str().starts_with(&prefix), "baselines", "has one of another alert")?;
        change.remove::<Baseline>(&(alert.tenant.clone(), id.clone()));
    }
    for baseline in &found.baselines {
        let own = (alert.tenant.clone(), RecordId::under(&alert.id, &baseline.subject));
        ensure(baseline.key() == own && baseline.alert == alert.id, "baselines", "has one of another alert")?;
        text("subject", &baseline.subject, limits::EVENT_TEXT_BYTES_MAX)?;
        list_of("values", baseline.values.len(), limits::BASELINE_VALUES_MAX)?;
        change.put(baseline.clone());
    }
    Baseline::check_bound(change.state, Baseline::count(change.state, &alert.tenant))
}

pub(super) fn forget(change: &mut Change<'_>, alert: &Alert) {
    let keys: Vec<_> = change.state.baselines_of(alert).into_iter().map(Kind::key).collect();
    keys.iter().for_each(|key| change.remove::<Baseline>(key));
}

impl Kind for Baseline {
    const INFO: KindInfo = KindInfo::new("baseline", "baseline")
        .summary("What alerts have learned about keys and principals.")
        .listed(KindGroup::Alerts, 60)
        .columns("alert subject first_at last_at")
        .read_only("An alert on new networks or result volume keeps one for each key or principal.")
        .impact(ReplayImpact::Everything);
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (
        |_| limits::LEARNING_ALERTS_PER_TENANT_MAX * limits::BASELINES_PER_ALERT_MAX,
        "baselines in one tenant",
    );
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PROTECTION;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.alert.as_str(), &self.subject]),
            self.values.len().saturating_mul(VALUE_BYTES),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new().text("alert", &self.alert).text("subject", &self.subject).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is learned by its alert"))
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "is deleted with its key, its principal or its alert"))
    }
}
