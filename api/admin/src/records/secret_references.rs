//! Accepts, shows and reports the secret references of records.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_apply::required_for_change;
use only1mcp_domain::State;
use only1mcp_domain::command::RecordWrite;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AnyRecord, Permission, Upstream};
use only1mcp_domain::secret_reference::{HasSecrets, Template, is_stored_reference};
use only1mcp_proto::{admin as pb, log, model as m};

use super::defaults::RecordContext;
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

impl RecordContext<'_> {
    /// Turns the written references of `record` into stored ones, and checks those that are new. `stored` is decrypted.
    pub(super) fn accept_references<T: HasSecrets + Into<AnyRecord>>(
        &self,
        mut record: T,
        stored: Option<&AnyRecord>,
    ) -> Result<T, AdminError> {
        if record.secret_fields().is_empty() {
            return Ok(record);
        }
        let before = secrets_of(stored.cloned());
        for field in record.secret_fields() {
            // A stored literal stays one, whatever it looks like.
            if before.get(&field.name) != Some(&*field.text) {
                let template = Template::parse(field.text)
                    .map_err(|problem| AdminError::invalid(&field.name, problem))?;
                *field.text = template.to_stored();
            }
        }
        if record.ensure_resolved().is_err() {
            self.check_references(record.clone().into(), stored)?;
        }
        Ok(record)
    }

    fn check_references(&self, record: AnyRecord, stored: Option<&AnyRecord>) -> Result<(), AdminError> {
        let Self { core, call, view } = *self;
        let kept = secrets_of(stored.and_then(|stored| with_kept_secrets(&record, stored)));
        let mut new = secrets_of(Some(record.clone()));
        new.retain(|field, text| is_stored_reference(text) && kept.get(field) != Some(&*text));
        if new.is_empty() {
            return Ok(());
        }
        let tenant = record.name().tenant;
        // The same request may create the tenant, which only operators may.
        let exists = view.state.tenants.contains_key(&tenant);
        let write = RecordWrite::Put { record: Box::new(record), if_revision: None };
        let may_write = exists && core.has_required(call, view, required_for_change(&view.state, &write)?);
        // Whoever directs a reference to an address can read any secret of the tenant, even the key that signs logins.
        // Callers who may not write the record can at most get a diff.
        let need = RequiredAuthority::InTenant(if may_write {
            Permission::GlobalAdmin
        } else {
            Permission::GlobalRead
        });
        core.authorize_need(call, view, &if exists { tenant.clone() } else { TenantId::system() }, &need)?;
        for (field, text) in &new {
            for reference in Template::from_stored(text).iter().flat_map(Template::references) {
                let refused = |why| AdminError::invalid(field, format!("references {reference}, but {why}"));
                core.ports.secrets.check(&tenant, reference).map_err(refused)?;
            }
        }
        Ok(())
    }
}

fn secrets_of(mut record: Option<AnyRecord>) -> BTreeMap<String, String> {
    let fields = record.iter_mut().flat_map(HasSecrets::secret_fields);
    fields.map(|field| (field.name, std::mem::take(field.text))).collect()
}

/// Returns `new` with only those stored secrets whose destination it leaves unchanged.
fn with_kept_secrets(new: &AnyRecord, stored: &AnyRecord) -> Option<AnyRecord> {
    match (new, stored) {
        (AnyRecord::Upstream(new), AnyRecord::Upstream(stored)) => {
            if !has_same_headers(new, stored) {
                return None;
            }
            let mut message = m::Upstream::redacted(new);
            message.fill_secrets_from(stored);
            Upstream::try_from(message).ok().map(AnyRecord::from)
        }
        // A signing key is never sent.
        (AnyRecord::Webhook(_), _) => Some(stored.clone()),
        _ => {
            let log::any_record::Kind::Plain(mut message) = log::AnyRecord::from(new).kind? else {
                return None;
            };
            message.replace_secrets(|_| String::new());
            message.fill_secrets_from(Some(stored));
            wire::record("record", Some(message)).ok()
        }
    }
}

/// A shared front end may choose the receiver by any header, including one that callers supply.
fn has_same_headers(new: &Upstream, stored: &Upstream) -> bool {
    let sorted = |upstream: &Upstream| {
        let mut headers: Vec<_> = upstream
            .headers
            .iter()
            .map(|header| (header.name.to_ascii_lowercase(), header.value.clone()))
            .collect();
        headers.sort_by(|a, b| a.0.cmp(&b.0));
        headers
    };
    sorted(new) == sorted(stored)
        && new.handling.forward_headers == stored.handling.forward_headers
        && new.handling.identity_header == stored.handling.identity_header
}

/// Returns a stored reference as it was written; `None` for text that must stay hidden.
pub(super) fn displayed(stored: &str) -> Option<String> {
    Template::from_stored(stored)?.displayable().map(str::to_owned)
}

/// Returns a decrypted upstream without its literal secrets.
pub(super) fn with_references(upstream: &Upstream) -> m::Upstream {
    let mut shown = m::Upstream::redacted(upstream);
    let secrets = secrets_of(Some(upstream.clone().into()));
    let reference = |field: &str| displayed(secrets.get(field)?);
    for header in &mut shown.headers {
        header.value = reference(&format!("headers.{}", header.name.to_ascii_lowercase()));
    }
    if let Some(m::Transport { kind: Some(m::transport::Kind::Stdio(stdio)) }) = &mut shown.transport {
        stdio
            .env
            .iter_mut()
            .for_each(|variable| variable.value = reference(&format!("env.{}", variable.name)));
    }
    if let Some(oauth) = &mut shown.oauth {
        oauth.client_secret = reference("oauth.client_secret");
    }
    if let Some(tls) = &mut shown.tls {
        tls.client_key = reference("tls.client_key");
    }
    shown
}

impl Core {
    /// Returns an upstream as the gateway uses it; `None` if this node cannot decrypt it.
    pub(crate) fn upstream_with_values(&self, state: &State, upstream: &Upstream) -> Option<Upstream> {
        let decrypted = Arc::new(self.ports.personal.upstream(state, upstream)?);
        Some(Arc::unwrap_or_clone(self.ports.secrets.upstream(decrypted)))
    }
}

pub(crate) async fn get_status(
    core: &Core,
    call: &AdminCall,
    message: pb::GetSecretStatusRequest,
) -> Result<pb::GetSecretStatusResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    core.read(call, None, &tenant).await?;
    core.ports.secrets.settle().await;
    let report = core.ports.secrets.report(&tenant);
    let references = report.references.into_iter().map(|status| pb::SecretStatus {
        kind: status.record.kind,
        name: status.record.name,
        field: status.field,
        reference: status.reference.to_string(),
        state: status.state.name().to_owned(),
        version: status.version,
        age_ms: status.age_ms,
        problem: status.problem,
    });
    Ok(pb::GetSecretStatusResponse {
        node: core.ports.cluster.node().0,
        prefixes: report.prefixes,
        references: references.collect(),
        unreadable_upstreams: report.unreadable_upstreams,
    })
}
