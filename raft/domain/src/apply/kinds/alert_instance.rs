//! Stores alert instances. Each notification is an audit event, so sinks deliver it like any other.

use crate::apply::audit::Report;
use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::kinds::tenant::not_found;
use crate::apply::kinds::{alert_revocation, baseline};
use crate::apply::records::{CountBound, Kind, texts};
use crate::apply::singleton_job;
use crate::apply::validate::{Check, ensure, invalid, list, text, with_erasable_parts};
use crate::audit::Severity;
use crate::command::JobProgress;
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{
    Alert, AlertEvaluation, AlertInstance, AlertStep, KindGroup, KindInfo, Permission, ReplayImpact,
};
use crate::outcome::Rejection;
use crate::state::State;

pub(in crate::apply) fn report(
    change: &mut Change<'_>,
    found: &AlertEvaluation,
) -> Result<Report, Rejection> {
    let AlertEvaluation { tenant, fence, cursor, open, forgotten, notice, .. } = found;
    let alert = change.state.plain.alerts.get(&(tenant.clone(), found.alert.clone()));
    let alert = alert.ok_or_else(|| not_found("alert", found.alert.as_str()))?.value.clone();
    singleton_job::advance(
        change,
        &JobProgress {
            job: alert.job(),
            fence: *fence,
            cursor: *cursor,
            attempts: 0,
            last_error: String::new(),
        },
    )?;
    list("matters", open.len().saturating_add(forgotten.len()))?;
    for id in forgotten {
        ensure(id.as_str().starts_with(&format!("{}/", alert.id)), "forgotten", "is another alert's")?;
        change.remove::<AlertInstance>(&(tenant.clone(), id.clone()));
    }
    open.iter().try_for_each(|instance| keep(change, &alert, instance, 0))?;
    baseline::store(change, &alert, found)?;
    if let Some(revocation) = &found.revocation {
        ensure(notice.is_none(), "revocation", "cannot be combined with a notification")?;
        return alert_revocation::revoke(change, &alert, revocation);
    }
    let Some((step, instance)) = notice else { return Ok(Report::silent()) };
    keep(change, &alert, instance, 1)?;
    if *step == AlertStep::Resolve {
        change.remove::<AlertInstance>(&instance.key());
    }
    let payload = Object::new().text("text", instance.counted(&instance.text)).texts("sinks", &alert.sinks);
    Ok(Report::changed(None, Some(payload.bounded()))
        .severity(Severity::parse(&alert.severity).unwrap_or(Severity::Warning))
        .detail("count", instance.count.to_string())
        .detail("opened_at_ms", instance.opened_at_ms.to_string())
        .detail("subject", &*instance.subject)
        .detail("title", instance.counted(&instance.title)))
}

/// Notifications are numbered, so one that is proposed twice is sent once.
fn keep(change: &mut Change<'_>, alert: &Alert, instance: &AlertInstance, new_notices: u32) -> Check {
    let is_own = instance.key() == (alert.tenant.clone(), RecordId::under(&alert.id, &instance.subject))
        && instance.alert == alert.id;
    ensure(is_own, "matter", "is another alert's")?;
    text("subject", &instance.subject, limits::EVENT_TEXT_BYTES_MAX)?;
    with_erasable_parts(change.state, "title", &instance.title, limits::LABEL_BYTES_MAX)?;
    with_erasable_parts(
        change.state,
        "text",
        &instance.text.replace('\n', " "),
        limits::ALERT_TEXT_BYTES_MAX,
    )?;
    let given = change.state.plain.alert_instances.get(&instance.key()).map_or(0, |old| old.value.notices);
    ensure(instance.notices == given.saturating_add(new_notices), "notices", "is not the next number")?;
    change.put(instance.clone());
    AlertInstance::check_bound(change.state, AlertInstance::count(change.state, &alert.tenant))
}

pub(super) fn forget(change: &mut Change<'_>, alert: &Alert) {
    let keys: Vec<_> = change.state.alert_instances_of(alert).into_iter().map(Kind::key).collect();
    keys.iter().for_each(|key| change.remove::<AlertInstance>(key));
}

impl Kind for AlertInstance {
    const INFO: KindInfo = KindInfo::new("matter", "firing alert")
        .summary("The alert instances that have not resolved yet.")
        .listed(KindGroup::Alerts, 30)
        .columns("alert count opened_at last_at")
        .read_only("An alert creates an instance when it fires, and removes it when it resolves.")
        .impact(ReplayImpact::Everything);
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (
        |level| {
            (limits::INSTANCES_PER_ALERT_MAX + 1) * limits::ALERTS_PER_TENANT_MAX
                + limits::FIRST_USE_ALERTS_PER_TENANT_MAX * limits::first_uses_max(level)
        },
        "open matters in one tenant",
    );
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_SINKS;
    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        texts([
            self.tenant.as_str(),
            self.id.as_str(),
            self.alert.as_str(),
            &self.subject,
            &self.title,
            &self.text,
        ])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new().text("alert", &self.alert).text("subject", &self.subject).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is made by its alert"))
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "ends by itself, or with its alert"))
    }
}
