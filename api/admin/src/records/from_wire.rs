//! Builds the record that a request describes, as it would be stored: with defaults, and with what stays of the stored
//! record.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use only1mcp_domain::apply::{AnyRecord, header_values};
use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Grant, Principal, Tenant, Upstream};
use only1mcp_domain::secret;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use pb::record::Kind;
use sha3::{Digest as _, Sha3_256};

use crate::call::Call;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::{budgets, hex, prices, principals, roles, tenants, upstreams, webhooks, wire};

/// Reads the records of one request.
pub(super) struct Reader<'r> {
    pub(super) core: &'r Core,
    pub(super) call: &'r Call,
    pub(super) view: &'r View,
}

/// A record, and the text of a secret that was made for it.
pub(super) type Built = (AnyRecord, Option<String>);

impl Reader<'_> {
    pub(super) fn build(&self, record: pb::Record) -> Result<Built, AdminError> {
        let (call, state) = (self.call, &self.view.state);
        let created_by = || format!("{}/{}", call.identity.tenant, call.identity.principal);
        let kind = record.kind.ok_or_else(|| AdminError::invalid("record", "is of no kind"))?;
        let record: AnyRecord = match kind {
            Kind::Tenant(tenant) => self.tenant(tenant)?.into(),
            Kind::Principal(principal) => self.principal(principal)?.into(),
            Kind::ApiKey(_) => {
                let problem = "is made with `ctl key create`, which shows its secret once";
                return Err(AdminError::invalid("api_key", problem));
            }
            Kind::Role(role) => {
                let mut role = roles::definitions::from_wire(call, Some(role))?;
                self.check_constraints("role.constraints", &role.constraints)?;
                (role.created_at, role.created_by) = (self.view.now, created_by());
                role.into()
            }
            Kind::Grant(grant) => self.grant(grant, created_by())?.into(),
            Kind::Restriction(rule) => roles::rules::restriction(call, Some(rule))?.into(),
            Kind::Deny(rule) => roles::rules::deny(call, Some(rule))?.into(),
            Kind::Upstream(upstream) => self.upstream(upstream)?.into(),
            Kind::Budget(budget) => {
                let mut budget = budgets::definitions::from_wire(call, Some(budget))?;
                budgets::definitions::check_zone(self.core, &budget, self.view.now)?;
                (budget.created_at, budget.created_by) = (self.view.now, created_by());
                budget.into()
            }
            Kind::Price(message) => {
                let valid_from = message.valid_from_ms;
                let mut price = prices::entries::from_wire(call, Some(message))?;
                let stored = state.prices.get(&(price.tenant.clone(), price.id.clone()));
                price.valid_from = self.valid_from(valid_from, stored.map(|stored| stored.value.valid_from));
                std::sync::Arc::new(price).into()
            }
            Kind::Metering(message) => {
                std::sync::Arc::new(prices::meterings::from_wire(call, Some(message))?).into()
            }
            Kind::Discount(message) => {
                let valid_from = message.valid_from_ms;
                let mut discount = prices::discounts::from_wire(call, Some(message))?;
                let stored = state.discounts.get(&(discount.tenant.clone(), discount.id.clone()));
                discount.valid_from =
                    self.valid_from(valid_from, stored.map(|stored| stored.value.valid_from));
                std::sync::Arc::new(discount).into()
            }
            Kind::ExchangeRate(message) => {
                // A rate is named by its start, so it needs one.
                let valid_from = message.valid_from_ms;
                let valid_from = valid_from.ok_or_else(|| AdminError::invalid("valid_from", "is missing"))?;
                let mut rate = prices::rates::from_wire(Some(message))?;
                rate.valid_from = TimestampMs(valid_from);
                rate.into()
            }
            Kind::Webhook(webhook) => return self.webhook(webhook, created_by()),
            Kind::Plain(record) => self.plain(record)?,
        };
        wire::check_record(&record, self.view)?;
        Ok((record, None))
    }

    fn plain(&self, record: m::PlainRecord) -> Result<AnyRecord, AdminError> {
        let mut message = record.within(self.call.identity.tenant.as_str());
        if let Some(m::plain_record::Kind::Provider(provider)) = &mut message.kind {
            prepare_saml(provider)?;
        }
        if let Some(m::plain_record::Kind::Sink(sink)) = &mut message.kind {
            super::sink_defaults::fill(sink, &self.view.state);
        }
        let record: AnyRecord = wire::record("record", Some(message.clone()))?;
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
                format!("{:?} is no known time zone", window.zone),
            ));
        }
        let stored = self.view.state.record(&record.name());
        message.fill_secrets_from(stored.as_ref().map(|stored| &stored.value));
        wire::record("record", Some(message))
    }

    fn valid_from(&self, requested: Option<u64>, stored: Option<TimestampMs>) -> TimestampMs {
        requested.map(TimestampMs).or(stored).unwrap_or(self.view.now)
    }

    fn check_constraints(
        &self,
        field: &str,
        constraints: &only1mcp_domain::model::Constraints,
    ) -> Result<(), AdminError> {
        wire::check_constraints(field, constraints, self.view, &*self.core.ports.zones)
    }

    fn tenant(&self, message: m::Tenant) -> Result<Tenant, AdminError> {
        let mut tenant: Tenant = wire::record("tenant", Some(tenants::with_defaults(message)))?;
        self.check_constraints("tenant.constraints", &tenant.constraints)?;
        let stored = self.view.state.tenants.get(&tenant.id).map(|stored| &stored.value);
        tenant.created_at = stored.map_or(self.view.now, |stored| stored.created_at);
        tenant.updated_at = stored.map_or(self.view.now, |stored| stored.updated_at);
        if let Some(stored) = stored {
            tenant.status = stored.status;
        }
        Ok(tenant)
    }

    fn principal(&self, message: m::Principal) -> Result<Principal, AdminError> {
        let mut principal = principals::service::from_wire(self.call, Some(message))?;
        let stored = self.view.state.principals.get(&(principal.tenant.clone(), principal.id.clone()));
        let stored = stored.map(|stored| &stored.value);
        principal.created_at = stored.map_or(self.view.now, |stored| stored.created_at);
        principal.updated_at = stored.map_or(self.view.now, |stored| stored.updated_at);
        Ok(principal)
    }

    /// A grant without an id is named by what it gives to whom.
    fn grant(&self, mut message: m::Grant, created_by: String) -> Result<Grant, AdminError> {
        if message.id.is_empty() {
            message.id = format!("{}/{}", message.principal, message.role);
            if message.id.len() > limits::NAME_BYTES_MAX {
                let digest: [u8; 32] = Sha3_256::digest(message.id.as_bytes()).into();
                message.id = format!("g{}", hex::encode(&digest));
            }
        }
        let mut grant = roles::grants::from_wire(self.call, Some(message))?;
        self.check_constraints("grant.conditions", &grant.conditions)?;
        let stored = self.view.state.grants.get(&(grant.tenant.clone(), grant.id.clone()));
        grant.created_at = stored.map_or(self.view.now, |stored| stored.value.created_at);
        grant.created_by = stored.map_or(created_by, |stored| stored.value.created_by.clone());
        Ok(grant)
    }

    /// An absent value of a header or variable is that of the stored upstream.
    fn upstream(&self, message: m::Upstream) -> Result<Upstream, AdminError> {
        let mut message = upstreams::with_defaults(self.call, message);
        let tenant: TenantId = wire::id("upstream.tenant", &message.tenant)?;
        let key = (tenant, wire::id("upstream.id", &message.id)?);
        let stored = self.view.state.upstreams.get(&key).map(|record| &record.value);
        let personal = &self.core.ports.personal;
        if let Some(readable) = stored.and_then(|stored| personal.upstream(&self.view.state, stored)) {
            message.fill_secrets_from(&readable);
        }
        let mut upstream: Upstream = wire::record("upstream", Some(message))?;
        // Checked here, because `apply` cannot read sealed headers.
        header_values(&upstream).map_err(AdminError::Rejected)?;
        upstream.created_at = stored.map_or(self.view.now, |stored| stored.created_at);
        upstream.updated_at = stored.map_or(self.view.now, |stored| stored.updated_at);
        Ok(upstream)
    }

    /// A new webhook without a secret gets one. An existing one keeps its own.
    fn webhook(&self, mut message: pb::Webhook, created_by: String) -> Result<Built, AdminError> {
        let given = message.secret.take().map(|text| webhook_key(&text)).transpose()?;
        let made = Secret32(self.core.random());
        let mut webhook = webhooks::definitions::from_wire(self.call, Some(message), made)?;
        let stored = self.view.state.webhooks.get(&(webhook.tenant.clone(), webhook.id.clone()));
        let mut new_secret = None;
        match (given, stored) {
            (Some(key), _) => webhook.key = key,
            (None, Some(stored)) => webhook.key = stored.value.key.clone(),
            (None, None) => new_secret = Some(secret::format_webhook_secret(&webhook.key)),
        }
        (webhook.created_at, webhook.created_by) = (self.view.now, created_by);
        Ok((webhook.into(), new_secret))
    }
}

/// Reads the text of a webhook's signing secret.
fn webhook_key(text: &str) -> Result<Secret32, AdminError> {
    let wrong = || AdminError::invalid("webhook.secret", "is not `whsec_` and 32 bytes in base64");
    let bytes = BASE64_STANDARD.decode(text.strip_prefix("whsec_").ok_or_else(wrong)?);
    let bytes: Result<[u8; 32], _> = bytes.map_err(|_| wrong())?.try_into();
    bytes.map(Secret32).map_err(|_| wrong())
}

/// Sets the time of change of a record that will be changed.
pub(super) fn touch(record: &mut AnyRecord, now: TimestampMs) {
    match record {
        AnyRecord::Tenant(tenant) => tenant.updated_at = now,
        AnyRecord::Principal(principal) => principal.updated_at = now,
        AnyRecord::Upstream(upstream) => upstream.updated_at = now,
        _ => {}
    }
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
