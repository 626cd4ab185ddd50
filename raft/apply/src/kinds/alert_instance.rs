//! Stores alert instances. Each notification is an audit event, so sinks deliver it like any other.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::command::JobProgress;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Alert, AlertEvaluation, AlertInstance, AlertStep, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{Keyed, Record as _};
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::tenant::not_found;
use crate::kinds::{alert_revocation, baseline};
use crate::records::Kind;
use crate::singleton_job;
use crate::validate::{Check, ensure, invalid, list, text, with_erasable_parts};

pub(crate) fn report(change: &mut Change<'_>, found: &AlertEvaluation) -> Result<Report, Rejection> {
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
    let keys: Vec<_> = change.state.alert_instances_of(alert).into_iter().map(Keyed::key).collect();
    keys.iter().for_each(|key| change.remove::<AlertInstance>(key));
}

impl Kind for AlertInstance {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_17::SINKS;
    type Options = ();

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
