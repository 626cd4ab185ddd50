//! Validation and events of incidents. Sinks read their notifications from the details of those events.

use only1mcp_domain::audit::{EventKind, Severity};
use only1mcp_domain::erasable::Erasable;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, TenantId, UpstreamId};
use only1mcp_domain::model::{Incident, IncidentStep, Permission, Sink};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;
use only1mcp_domain::{limits, secret};

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::incident_holds;
use crate::kinds::tenant::{ensure_not_purged, not_found};
use crate::records::Kind;
use crate::validate::{Check, description, distinct, ensure, erasable_text, filled, invalid, list_of, text};

impl Kind for Incident {
    const PUT_EVENT: EventKind = EventKind::SecurityAlert;
    /// An incident places and lifts legal holds.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::RELEASE_24;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let optional = [
            ("description", &self.description),
            ("api_key", &self.api_key),
            ("principal", &self.principal),
            ("upstream", &self.upstream),
            ("resolution", &self.resolution),
        ];
        let mut object = Object::new().text("id", &self.id).text("title", &self.title);
        for (name, value) in optional.into_iter().filter(|(_, value)| !value.is_empty()) {
            object = object.text(name, value);
        }
        for (name, at_ms) in times(self) {
            object = object.number(name, at_ms);
        }
        object.some_texts("legal_holds", &self.legal_holds).some_texts("sinks", &self.sinks).bounded()
    }

    /// An incident of a closed tenant can still place and lift holds.
    fn check_place(&self, state: &State, (): &()) -> Check {
        ensure_not_purged(state, &self.tenant)
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        check_texts(self, state)?;
        check_scope(self)?;
        check_times(self, state)?;
        let is_reopened = self.is_open() && old.is_some_and(|old| !old.is_open());
        ensure(!is_reopened, "closed_at", "cannot be removed: open another incident")?;
        check_sinks(self, state, old)?;
        incident_holds::check(state, self, old)
    }

    fn accept(&self, change: &mut Change<'_>, old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        Ok(Self { created_at_ms: old.map_or(change.now().0, |old| old.created_at_ms), ..self.clone() })
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        let step = match old {
            Some(old) if !old.is_open() => IncidentStep::Amend,
            _ if !self.is_open() => IncidentStep::Close,
            Some(_) => IncidentStep::Update,
            None => IncidentStep::Open,
        };
        let (placed, released) = incident_holds::update(change, self, old);
        let mut report = report
            .severity(Severity::Warning)
            .detail("step", step.name())
            .detail("title", self.title.as_str())
            .detail("scope", Self::scope_text(&self.api_key, &self.principal, &self.upstream))
            .detail("deadline_ms", Self::deadline_ms(self.aware_at_ms).to_string())
            .detail("holds_placed", placed.to_string())
            .detail("holds_released", released.to_string());
        for (name, at_ms) in times(self) {
            report = report.detail(name, at_ms.to_string());
        }
        for (name, value) in [("resolution", self.resolution.clone()), ("sinks", self.sinks.join(" "))] {
            if !value.is_empty() {
                report = report.detail(name, value);
            }
        }
        Ok(report)
    }

    /// Otherwise pruning a file would lift legal holds, or make a failed control met.
    fn check_unused(&self, state: &State) -> Check {
        ensure(!self.is_open(), Self::NAME, "is open: close it first")?;
        if state.feature_level() < limits::release_35::COST_BASIS {
            return Ok(());
        }
        ensure(
            !self.was_late(),
            Self::NAME,
            "missed its deadline: it is deleted 30 days after it was closed",
        )?;
        ensure(!self.is_unexplained(), Self::NAME, "has no resolution: add one first")
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}

/// The proposer encrypts the texts of an incident about one person.
fn check_texts(incident: &Incident, state: &State) -> Check {
    let check = |field: &str, value: &str, max: usize, as_plaintext: fn(&str, &str, usize) -> Check| {
        let is_encrypted =
            state.feature_level() >= limits::release_35::DELEGATION && Erasable::parse(value).is_some();
        if is_encrypted { erasable_text(state, field, value, max) } else { as_plaintext(field, value, max) }
    };
    check("title", &incident.title, limits::LABEL_BYTES_MAX, filled)?;
    check("description", &incident.description, limits::DESCRIPTION_BYTES_MAX, |_, value, _| {
        description(value)
    })?;
    check("resolution", &incident.resolution, limits::EVENT_TEXT_BYTES_MAX, text)
}

/// Returns the times that are set.
fn times(incident: &Incident) -> impl Iterator<Item = (&'static str, u64)> {
    let all = [
        ("since_ms", incident.since_ms),
        ("until_ms", incident.until_ms),
        ("aware_at_ms", incident.aware_at_ms),
        ("notified_at_ms", incident.notified_at_ms),
        ("closed_at_ms", incident.closed_at_ms),
        ("created_at_ms", incident.created_at_ms),
    ];
    all.into_iter().filter(|(_, at_ms)| *at_ms > 0)
}

/// What the scope names need not exist anymore: the audit trail outlives it.
fn check_scope(incident: &Incident) -> Check {
    let Incident { api_key, principal, upstream, since_ms, until_ms, .. } = incident;
    let is_key_id = ApiKeyId::new(api_key).is_ok() && secret::without_secret(api_key) == api_key.as_str();
    ensure(api_key.is_empty() || is_key_id, "api_key", "must be the id of a key, without its secret")?;
    ensure(principal.is_empty() || PrincipalId::new(principal).is_ok(), "principal", "is not an id")?;
    ensure(upstream.is_empty() || UpstreamId::new(upstream).is_ok(), "upstream", "is not an id")?;
    let has_scope = *since_ms > 0 || [api_key, principal, upstream].iter().any(|id| !id.is_empty());
    ensure(has_scope, Incident::NAME, "needs an api_key, a principal, an upstream or since")?;
    ensure(*until_ms == 0 || until_ms > since_ms, "until", "is not after since")
}

fn check_times(incident: &Incident, state: &State) -> Check {
    ensure(incident.aware_at_ms > 0, "aware_at", "is missing: give the time at which you became aware")?;
    let latest_ms = state.log_time.plus_ms(limits::INCIDENT_AHEAD_MS_MAX).0;
    for (field, at_ms) in [
        ("aware_at", incident.aware_at_ms),
        ("notified_at", incident.notified_at_ms),
        ("closed_at", incident.closed_at_ms),
    ] {
        ensure(at_ms <= latest_ms, field, "is in the future: check its time zone, and your clock")?;
        ensure(at_ms == 0 || at_ms >= incident.aware_at_ms, field, "is before aware_at")?;
    }
    Ok(())
}

/// Only new sinks must exist, so that the deletion of a sink does not keep an incident open.
fn check_sinks(incident: &Incident, state: &State, old: Option<&Incident>) -> Check {
    list_of("sinks", incident.sinks.len(), limits::INCIDENT_SINKS_MAX)?;
    distinct("sinks", &incident.sinks)?;
    // They are one detail of the event, which must not be cut.
    text("sinks", &incident.sinks.join(" "), limits::EVENT_TEXT_BYTES_MAX)?;
    for id in incident.sinks.iter().filter(|id| old.is_none_or(|old| !old.sinks.contains(id))) {
        let sink = state.sink(&incident.tenant, id).ok_or_else(|| not_found("sink", id))?;
        if sink.value.form == Sink::REPORTS {
            return Err(invalid("sinks", format!("{id} receives only scheduled reports")));
        }
    }
    Ok(())
}
