//! Stores the baselines that the evaluation of an alert reports.

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Alert, AlertEvaluation, Baseline, Permission};
use only1mcp_domain::records::{Keyed, Record as _};
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, ensure, invalid, list, list_of, text};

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
    let keys: Vec<_> = change.state.baselines_of(alert).into_iter().map(Keyed::key).collect();
    keys.iter().for_each(|key| change.remove::<Baseline>(key));
}

impl Kind for Baseline {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_24::PROTECTION;

    type Options = ();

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
