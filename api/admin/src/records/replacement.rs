//! What a write keeps of the record that it replaces, and whose record it is if it names no tenant. `Records/Apply` and the
//! typed RPCs both go through here. INVARIANT: P12

use only1mcp_client::provisioning::quotas::change_tier;
use only1mcp_domain::model::{AnyRecord, RecordName, ResourceQuotas, Stop, TenantTier, WebhookEvent};
use only1mcp_files::omissions::Mentions;
use only1mcp_files::{kind_named, tenant_of};
use only1mcp_proto::{admin as pb, model as m};
use pb::record::Kind;

use super::defaults::RecordContext;
use super::to_wire::redacted;
use crate::call::AdminCall;
use crate::error::AdminError;

impl RecordContext<'_> {
    /// Returns the stop of a deleted record that a request creates again with an explicit `enabled: true`.
    pub(super) fn stop_lifted_by(&self, wanted: &pb::WantedRecord, record: &AnyRecord) -> Option<RecordName> {
        let (state, name) = (&*self.view.state, record.name());
        let stop = state.stop(&name.tenant, Stop::id_of(&name.kind, &name.name))?;
        let has = |paths: &[String], path: &str| paths.iter().any(|one| one == path);
        let is_explicit = !wanted.only_if_missing
            && match record {
                AnyRecord::Webhook(_) => has(&wanted.clear, "disabled"),
                // A form sends the whole record, and begins with it enabled.
                _ => !has(&wanted.keep, "enabled") && !has(&wanted.clear, "*"),
            };
        let lifts = is_explicit
            && stop.tools.is_empty()
            && state.record(&name).is_none()
            && record.is_enabled() == Some(true);
        lifts.then(|| RecordName { kind: "stop".to_owned(), name: stop.id.to_string(), ..name })
    }

    /// Gives `record` what it omits and the stored one keeps. Returns a warning that names the guards among that.
    pub(super) fn keep_omitted(
        &self,
        record: &mut pb::Record,
        name: &RecordName,
        clear: &[String],
        keep: &[String],
    ) -> Result<Option<String>, AdminError> {
        let mentions = Mentions::new(&name.kind, clear, keep);
        let mentions = mentions.map_err(|problem| AdminError::invalid("clear", problem))?;
        let Some(stored) = self.view.state.record(name) else { return Ok(None) };
        let mut stored = redacted(self.core, self.call, self.view, &stored.value);
        match (&mut record.kind, &mut stored.kind) {
            (Some(Kind::Tenant(new)), Some(Kind::Tenant(old))) if !mentions.clears("quotas") => {
                follow_tier(new, old);
            }
            (Some(Kind::Upstream(new)), Some(Kind::Upstream(old))) if old.sandbox.is_some() => {
                if let Some(m::Transport { kind: Some(m::transport::Kind::Stdio(_)) }) = new.transport {
                    new.sandbox.get_or_insert_default();
                }
            }
            // All events are stored as a list, which is no limit.
            (_, Some(Kind::Webhook(old))) if old.events.len() == WebhookEvent::ALL.len() => {
                old.events.clear();
            }
            // Nor is the default environment.
            (_, Some(Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::Project(old)) })))
                if old.environment == "production" =>
            {
                old.environment.clear();
            }
            // With an end that has passed, the new rule would deny nothing.
            (_, Some(Kind::Deny(old))) => {
                old.expires_at_ms.take_if(|end| *end <= self.view.now.0);
            }
            (_, Some(Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::Sink(old)) }))) => {
                old.enabled |= super::sink_defaults::is_placeholder(old);
            }
            _ => {}
        }
        let mut kept = mentions.keep_omitted(record, &stored);
        let is_stopped = kept.extract_if(.., |path| path == "enabled").count() > 0;
        let stop =
            is_stopped.then(|| "stays disabled until it is enabled, as with `enabled: true`".to_owned());
        let limits = (!kept.is_empty()).then(|| {
            format!(
                "keeps what the write does not mention: {}. To remove one, write `unlimited` or `false` in a file, or name \
                 it in `--clear`",
                kept.join(", ")
            )
        });
        let noun = kind_named(&name.kind).map_or("record", |kind| kind.info.noun);
        let sentence = stop.into_iter().chain(limits).reduce(|stop, limits| format!("{stop}, and {limits}"));
        Ok(sentence.map(|sentence| format!("{noun} {} {sentence}", name.name)))
    }
}

/// Quotas that were not set by hand are those of the tier, so they change with it.
fn follow_tier(new: &mut m::Tenant, old: &mut m::Tenant) {
    let template =
        |tier| TenantTier::try_from(tier).ok().map(|tier| (&ResourceQuotas::template(tier)).into());
    let Some(before) = template(old.tier()) else { return };
    let (after, quotas) = (template(new.tier()).unwrap_or(before), old.quotas.get_or_insert_default());
    change_tier(quotas, before, after);
    new.quotas.get_or_insert_with(|| if *quotas == after { after } else { m::ResourceQuotas::default() });
}

/// Refuses an operator's record without a tenant if `system` would share it with all tenants, or is probably not meant
/// because other records of the request name another tenant. Errors: with the position of the record.
pub(super) fn check_tenants<'r>(
    call: &AdminCall,
    records: impl Iterator<Item = Option<&'r pb::Record>>,
) -> Result<(), (usize, AdminError)> {
    let own = &call.identity.tenant;
    if !own.is_system() {
        return Ok(());
    }
    let named: Vec<_> = records.map(|record| tenant_of(record?)).collect();
    let other = named
        .iter()
        .flatten()
        .map(|(_, tenant)| tenant)
        .find(|one| !["", own.as_str()].contains(&one.as_str()));
    for (position, one) in named.iter().enumerate() {
        let Some((kind, _)) = one.as_ref().filter(|(_, tenant)| tenant.is_empty()) else { continue };
        let why = match (kind.name.as_str(), other) {
            ("upstream" | "model_alias", _) => {
                "name the tenant that may use it, or `system` to share it with all".to_owned()
            }
            ("tenant" | "network_rule" | "retention_policy", _) | (_, None) => continue,
            (_, Some(other)) => format!("other records belong to {other}, so name that tenant or `system`"),
        };
        let problem = format!("is missing: {why} (`tenant:` in a file, or --tenant)");
        return Err((position, AdminError::invalid("tenant", problem)));
    }
    Ok(())
}
