//! Validation and event descriptions of sinks. Each sink has a singleton job, which is created and deleted with it.

mod checks;

pub(super) use self::checks::selection;

use only1mcp_domain::audit::event_digest;
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Permission, Sink, SinkType};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::State;
use only1mcp_domain::{limits, redact};

use crate::audit::Report;
use crate::authority::Required;
use crate::change::Change;
use crate::json::Object;
use crate::records::{Kind, SecretFields, WriteMode};
use crate::singleton_job;
use crate::stops::Switches;
use crate::validate::{Check, invalid};

fn check_unscheduled(sink: &Sink, state: &State) -> Check {
    let user = of_tenant(&state.plain.schedules, &sink.tenant)
        .find(|schedule| schedule.sinks.iter().any(|id| id == sink.id.as_str()));
    user.map_or(Ok(()), |schedule| {
        Err(invalid(
            "sink",
            format!("receives the reports of the schedule {}: change that first", schedule.id),
        ))
    })
}

impl Kind for Sink {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SECRETS: SecretFields<Self> = Some(Self::secret_fields);
    const SINCE_LEVEL: u32 = limits::release_17::SINKS;
    type Options = ();

    fn since_level(&self) -> u32 {
        let is_older = self.framing.is_empty() && self.roles.is_empty() && self.external_id.is_empty();
        if is_older { Self::SINCE_LEVEL } else { limits::release_24::INTEROP }
    }

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).flag("enabled", self.enabled);
        let object = self.fields_set().into_iter().fold(object, |object, (name, _, values)| match name {
            "secret" | "query_secret" => object,
            // Recipient addresses could never be erased from an event.
            "to" => object.text("recipients", values.len().to_string()),
            "certificate_authority" => {
                object.text(name, event_digest(values.concat().as_bytes()).to_string())
            }
            "url" if self.url.starts_with("http") => object.text(name, redact::address(&self.url)),
            _ => object.text(name, values.join(", ")),
        });
        object.bounded()
    }

    fn redacted_changes(&self, old: &Self) -> Vec<(&'static str, bool)> {
        vec![
            ("url", self.url != old.url),
            ("to", self.to != old.to),
            ("secret", self.secret != old.secret),
            ("query_secret", self.query_secret != old.query_secret),
        ]
    }

    /// A node's disk and identity do not belong to tenants, and a plain-text connection could reach any service near
    /// the node.
    fn needed_to_put(&self, _state: &State, _must: WriteMode) -> Required {
        let is_bare =
            |url: &&String| ["tcp://", "udp://", "http://"].iter().any(|start| url.starts_with(start));
        let uses_node = self.node_identity || self.kind() == SinkType::File || self.is_local_database();
        if uses_node || [&self.url, &self.endpoint, &self.query_url, &self.secret].iter().any(is_bare) {
            return Required::operator();
        }
        Required::within(&self.tenant, Self::PERMISSION)
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        checks::all(self, old, state.feature_level())?;
        if self.takes_reports() { Ok(()) } else { check_unscheduled(self, state) }
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        // A table of costs begins with the first call, or it would get corrections without their calls.
        let has_costs = |old: &Self| old.takes_cost_records() && old.tenants == self.tenants;
        if old.is_none_or(|old| self.takes_cost_records() && !has_costs(old)) {
            let cursor = match self.from_start || self.takes_cost_records() {
                // A file with dropped payloads would not verify by itself.
                true if self.form() == "export" => {
                    change.state.dropped.values().next_back().map_or(AuditIndex(0), |last| last.drop.last)
                }
                true => AuditIndex(0),
                false => change.state.chain.index,
            };
            singleton_job::create(change, self.job(), cursor);
        }
        Ok(report)
    }

    fn check_unused(&self, state: &State) -> Check {
        check_unscheduled(self, state)?;
        let user = of_tenant(&state.plain.alerts, &self.tenant)
            .find(|alert| alert.sinks.iter().any(|id| id == self.id.as_str()));
        user.map_or(Ok(()), |alert| {
            Err(invalid("sink", format!("is told by the alert {}: change that first", alert.id)))
        })
    }

    fn switches(&mut self) -> Switches<'_> {
        Switches::of(&mut self.enabled)
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        change.remove_job(&self.job());
        report
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
