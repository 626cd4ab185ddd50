//! Builds the record that a request describes, as it would be stored: with defaults, and with what stays of the stored
//! record.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use only1mcp_domain::command::Secret32;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::{
    AnyRecord, AttributionTarget, BudgetOverride, Detector, Grant, Tenant, Upstream,
};
use only1mcp_domain::redact::REDACTED;
use only1mcp_domain::secret_reference::is_reference;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{hex, limits, secret};
use only1mcp_proto::codec::write_plain;
use only1mcp_proto::{admin as pb, model as m};
use pb::record::Kind;

use super::addresses::Addresses as _;
use super::defaults::RecordContext;
use crate::error::AdminError;
use crate::upstream_record::RecordBuilder;
use crate::{budgets, prices, principals, roles, tenants, upstreams, webhooks, wire};

/// A record, and the text of a secret that was made for it.
pub(super) type Built = (AnyRecord, Option<String>);

/// Refuses a record before the documents, keys and templates in it are parsed.
type Authorize<'a> = &'a dyn Fn(&AnyRecord) -> Result<(), AdminError>;

/// Returns the id under which an attribution is stored. Invalid text is left for validation to refuse.
pub(super) fn attribution_id(text: &str) -> String {
    let id = AttributionTarget::parse(text).and_then(AttributionTarget::id);
    id.map_or_else(|| text.to_owned(), |id| id.to_string())
}

/// An override without an id is named by its budget and subject.
fn override_id(state: &State, message: &m::BudgetOverride) -> Result<RecordId, AdminError> {
    let named = m::BudgetOverride { id: "new".to_owned(), ..message.clone() };
    let one: BudgetOverride = wire::record("budget_override", Some(named))?;
    let subject = state.override_subject(&one);
    let stored = state.overrides_of(&one.tenant, &subject).into_iter().find(|old| old.budget == one.budget);
    let id =
        stored.map(|old| old.id.clone()).or_else(|| RecordId::new(format!("{}/{subject}", one.budget)).ok());
    Ok(id.unwrap_or_else(|| RecordId::under(&"override", &format!("{} {subject}", one.budget))))
}

impl RecordContext<'_> {
    pub(super) fn build(&self, record: pb::Record, authorize: Authorize<'_>) -> Result<Built, AdminError> {
        let (call, state) = (self.call, &self.view.state);
        let kind = record.kind.ok_or_else(|| AdminError::invalid("record", "has no kind"))?;
        let record: AnyRecord = match kind {
            Kind::Tenant(tenant) => {
                let tenant: Tenant = wire::record("tenant", Some(tenants::with_defaults(state, tenant)))?;
                self.complete(tenant)?.into()
            }
            Kind::Principal(principal) => {
                self.complete(principals::definitions::from_wire(call, Some(principal))?)?.into()
            }
            Kind::ApiKey(_) => {
                let problem = "is created with `ctl key create`, which shows its secret once";
                return Err(AdminError::invalid("api_key", problem));
            }
            Kind::Role(role) => self.complete(roles::definitions::from_wire(call, Some(role))?)?.into(),
            Kind::Grant(grant) => self.grant(grant)?.into(),
            Kind::Restriction(rule) => roles::rules::restriction(call, Some(rule))?.into(),
            Kind::Deny(rule) => roles::rules::deny(call, Some(rule))?.into(),
            Kind::Upstream(upstream) => self.upstream(upstreams::with_defaults(call, upstream))?.into(),
            Kind::Budget(budget) => {
                self.complete(budgets::definitions::from_wire(call, Some(budget))?)?.into()
            }
            Kind::Price(message) => prices::entries::in_file(call, message, self.view)?.into(),
            Kind::Metering(message) => {
                std::sync::Arc::new(prices::meterings::from_wire(call, Some(message))?).into()
            }
            Kind::Discount(message) => {
                let valid_from = message.valid_from_ms;
                let discount = std::sync::Arc::new(prices::discounts::from_wire(call, Some(message))?);
                prices::history::starting_in_file(discount, valid_from, self.view).into()
            }
            Kind::ExchangeRate(message) => {
                // A rate is named by its start, so it needs one.
                let valid_from = message.valid_from_ms;
                let valid_from = valid_from.ok_or_else(|| AdminError::invalid("valid_from", "is missing"))?;
                let mut rate = prices::rates::from_wire(Some(message))?;
                rate.valid_from = TimestampMs(valid_from);
                rate.into()
            }
            Kind::Webhook(webhook) => return self.webhook(webhook),
            Kind::Plain(record) => self.plain(record, authorize)?,
        };
        wire::check_record(&record, self.view)?;
        Ok((record, None))
    }

    fn plain(&self, record: m::PlainRecord, authorize: Authorize<'_>) -> Result<AnyRecord, AdminError> {
        let mut message = record.within(self.call.identity.tenant.as_str());
        if let Some(m::plain_record::Kind::Sink(sink)) = &mut message.kind {
            super::sink_defaults::fill(sink, &self.view.state);
        }
        if let Some(m::plain_record::Kind::Group(group)) = &mut message.kind {
            super::group_parts::complete(&self.view.state, group)?;
        }
        if let Some(m::plain_record::Kind::Attribution(attribution)) = &mut message.kind {
            if let Some(name) = attribution.id.strip_prefix("group/").filter(|_| attribution.group.is_empty())
            {
                attribution.group = name.to_owned();
            }
            attribution.id = attribution_id(&attribution.id);
        }
        if let Some(m::plain_record::Kind::BudgetOverride(one)) = &mut message.kind
            && one.id.is_empty()
        {
            one.id = override_id(&self.view.state, one)?.to_string();
        }
        let record: AnyRecord = wire::record("record", Some(message.clone()))?;
        authorize(&record)?;
        if let (
            AnyRecord::InspectionExemption(exemption),
            Some(m::plain_record::Kind::InspectionExemption(given)),
        ) = (&record, &message.kind)
        {
            return Ok(self.exemption(exemption.clone(), &given.value)?.into());
        }
        if let Some(m::plain_record::Kind::Provider(provider)) = &mut message.kind {
            prepare_saml(provider)?;
        }
        if let AnyRecord::InspectionRule(rule) = &record
            && let Some(name) = rule.detectors.iter().find(|name| Detector::select(name).is_empty())
        {
            let why = format!("{name:?} is not a detector; use one of {}", Detector::names());
            return Err(AdminError::invalid("inspection_rule", why));
        }
        if let AnyRecord::StatementPolicy(policy) = &record {
            crate::statements::check_policy(policy, &*self.core.ports.zones, self.view)?;
        }
        if let AnyRecord::Schedule(schedule) = record {
            return Ok(crate::schedules::defaults::complete(schedule, &self.call.identity, self.view)?.into());
        }
        if let AnyRecord::RetentionPolicy(policy) = record {
            return Ok(super::retention::complete(policy, &self.view.state).into());
        }
        if let AnyRecord::LoginPolicy(policy) = &record {
            only1mcp_identity::check_jwt_secret(&policy.jwt_secret)
                .map_err(|why| AdminError::invalid("jwt_secret", why))?;
        }
        if let AnyRecord::Alert(alert) = &record
            && let Some(window) = alert
                .quiet_hours
                .iter()
                .find(|window| self.core.ports.zones.local(&window.zone, self.view.now).is_none())
        {
            return Err(AdminError::invalid(
                "quiet_hours",
                format!("{:?} is not a known time zone", window.zone),
            ));
        }
        let stored = self.view.state.record(&record.name());
        message.restore_secrets("record", stored.as_ref().and_then(|stored| write_plain(&stored.value)))?;
        message.fill_secrets_from(stored.as_ref().map(|stored| &stored.value));
        let record: AnyRecord = wire::record("record", Some(message))?;
        self.accept_references(record, stored.as_ref().map(|stored| &stored.value))
    }

    /// A grant without an id is named by what it gives to whom.
    fn grant(&self, mut message: m::Grant) -> Result<Grant, AdminError> {
        if message.id.is_empty() {
            message.id = format!("{}/{}", message.principal, message.role);
            if message.id.len() > limits::NAME_BYTES_MAX {
                let digest = Sha3::digest(&message.id).0;
                message.id = format!("g{}", hex::encode(&digest));
            }
        }
        self.complete(roles::grants::from_wire(self.call, Some(message))?)
    }

    /// An absent value of a header or variable is that of the stored upstream.
    pub(crate) fn upstream(&self, mut message: m::Upstream) -> Result<Upstream, AdminError> {
        let key = upstreams::key_of(&message)?;
        let stored = self.view.state.upstreams.get(&key).map(|record| &record.value);
        crate::upstream_limits::fill(&mut message, stored);
        let personal = &self.core.ports.personal;
        let readable = stored.and_then(|stored| personal.upstream(&self.view.state, stored));
        // Others read more of it redacted, and can only compare it.
        let Self { core, call, view } = *self;
        let mut restored = Ok(());
        if stored.is_none_or(|stored| RecordBuilder { core, call, view }.may_change(stored)) {
            let stored = readable.as_ref().or(stored).filter(|stored| message.has_receiver_of(stored));
            restored = message.restore_secrets("upstream", stored.map(m::Upstream::redacted));
        }
        if let Some(readable) = &readable {
            message.fill_secrets_from(readable);
        }
        let is_redacted = matches!(
            &message.transport,
            Some(m::Transport { kind: Some(m::transport::Kind::Stdio(stdio)) })
                if stdio.args.iter().any(|arg| arg.contains(REDACTED)) && stdio.env.iter().any(|variable| variable.value.is_none())
        );
        if is_redacted && !call.identity.tenant.is_system() {
            let problem = "its arguments are redacted, because only operators may change a local process. Omit this upstream";
            return Err(AdminError::invalid("upstream", problem));
        }
        restored?;
        let upstream: Upstream = wire::record("upstream", Some(message))?;
        self.complete(self.accept_references(upstream, readable.map(AnyRecord::from).as_ref())?)
    }

    /// A new webhook without a secret gets one. An existing one keeps its own.
    fn webhook(&self, mut message: pb::Webhook) -> Result<Built, AdminError> {
        let reference = message.secret.take_if(|text| is_reference(text));
        let given = message.secret.take().map(|text| webhook_key(&text)).transpose()?;
        let made = Secret32(self.core.random());
        let mut webhook = webhooks::definitions::from_wire(self.call, Some(message), made)?;
        webhooks::definitions::restore_url(&mut webhook, self.view)?;
        let stored = self.view.state.webhooks.get(&(webhook.tenant.clone(), webhook.id.clone()));
        if given.is_none() {
            let kept = stored.map(|stored| stored.value.key_reference.clone());
            webhook.key_reference = reference.or(kept).unwrap_or_default();
            webhook =
                self.accept_references(webhook, stored.map(|stored| stored.value.clone().into()).as_ref())?;
        }
        // A new reference replaces the stored key, which then signs for the usual overlap.
        let stored = stored.filter(|stored| stored.value.key_reference == webhook.key_reference);
        let mut new_secret = None;
        match (given, stored) {
            (Some(key), _) => webhook.key = key,
            (None, Some(stored)) => webhook.key = stored.value.key.clone(),
            (None, None) if !webhook.key_reference.is_empty() => {}
            (None, None) => new_secret = Some(secret::format_webhook_secret(&webhook.key)),
        }
        Ok((self.complete(webhook)?.into(), new_secret))
    }
}

/// Reads the text of a webhook's signing secret.
fn webhook_key(text: &str) -> Result<Secret32, AdminError> {
    let wrong = || AdminError::invalid("webhook.secret", "is not `whsec_` and 32 bytes in base64");
    let bytes = BASE64_STANDARD.decode(text.strip_prefix("whsec_").ok_or_else(wrong)?);
    let bytes: Result<[u8; 32], _> = bytes.map_err(|_| wrong())?.try_into();
    bytes.map(Secret32).map_err(|_| wrong())
}

/// Checks a service key, and reduces metadata that is too large for a record.
fn prepare_saml(provider: &mut m::Provider) -> Result<(), AdminError> {
    let invalid =
        |field| move |error: only1mcp_identity::ProviderError| AdminError::invalid(field, error.cause());
    if provider.service_key.contains("-----") {
        only1mcp_identity::check_service_key(&provider.service_key).map_err(invalid("service_key"))?;
    }
    if provider.metadata.len() > only1mcp_domain::limits::DOCUMENT_BYTES_MAX {
        provider.metadata =
            only1mcp_identity::reduce_metadata(&provider.metadata).map_err(invalid("metadata"))?;
    }
    Ok(())
}

/// Returns kind and id of a record that could not be read yet.
pub(super) fn name_in_message(record: &pb::Record) -> (String, String) {
    use m::{PlainRecord, plain_record};
    let (kind, name) = match &record.kind {
        Some(Kind::Tenant(r)) => ("tenant", r.id.clone()),
        Some(Kind::Principal(r)) => ("principal", r.id.clone()),
        Some(Kind::ApiKey(r)) => ("api_key", r.id.clone()),
        Some(Kind::Role(r)) => ("role", r.id.clone()),
        Some(Kind::Grant(r)) if r.id.is_empty() => ("grant", format!("{}/{}", r.principal, r.role)),
        Some(Kind::Grant(r)) => ("grant", r.id.clone()),
        Some(Kind::Restriction(r)) => ("restriction", r.id.clone()),
        Some(Kind::Deny(r)) => ("deny", r.id.clone()),
        Some(Kind::Upstream(r)) => ("upstream", r.id.clone()),
        Some(Kind::Budget(r)) => ("budget", r.id.clone()),
        Some(Kind::Price(r)) => ("price", r.id.clone()),
        Some(Kind::Metering(r)) => ("metering", r.id.clone()),
        Some(Kind::Discount(r)) => ("discount", r.id.clone()),
        Some(Kind::ExchangeRate(r)) => ("exchange_rate", r.currency.clone()),
        Some(Kind::Webhook(r)) => ("webhook", r.id.clone()),
        Some(Kind::Plain(PlainRecord { kind: Some(plain) })) => match plain {
            plain_record::Kind::Schedule(r) => ("schedule", r.id.clone()),
            plain_record::Kind::Provider(r) => ("provider", r.id.clone()),
            plain_record::Kind::Group(r) => ("group", r.id.clone()),
            plain_record::Kind::Sender(r) => ("sender", r.id.clone()),
            plain_record::Kind::Sink(r) => ("sink", r.id.clone()),
            plain_record::Kind::Checker(r) => ("checker", r.id.clone()),
            plain_record::Kind::ModelAlias(r) => ("model_alias", r.id.clone()),
            plain_record::Kind::LoginPolicy(_) => ("login_policy", "default".to_owned()),
            _ => ("record", String::new()),
        },
        Some(Kind::Plain(_)) | None => ("record", String::new()),
    };
    (kind.to_owned(), name)
}
