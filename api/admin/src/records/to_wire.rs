//! Shows records of any kind to a caller who may read them. Secrets are left out, or shown by a fingerprint.

use only1mcp_domain::model::{AnyRecord, Upstream};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::{hex, secret};
use only1mcp_proto::codec::HIDDEN_SECRET;
use only1mcp_proto::log::any_record::Kind as Stored;
use only1mcp_proto::{admin as pb, model as m};
use pb::record::Kind;

use super::addresses::Addresses;
use super::defaults::RecordContext;
use super::secret_references::{displayed, with_references};
use crate::call::AdminCall;
use crate::core::Core;
use crate::ports::View;
use crate::subjects::{open_approval, open_calls, open_incident, open_instance, open_key, open_principal};
use crate::upstream_record::RecordBuilder;
use crate::{budgets, prices, webhooks};

/// Characters of a secret's fingerprint.
const FINGERPRINT_CHARS: usize = 12;

/// How secrets are shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Secrets {
    Hidden,
    /// Equal secrets have equal fingerprints. Who lacks the cluster's key learns nothing else from them.
    Fingerprints,
}

pub(super) struct RecordPresenter<'w> {
    pub(super) core: &'w Core,
    pub(super) call: &'w AdminCall,
    pub(super) view: &'w View,
    pub(super) secrets: Secrets,
}

impl RecordPresenter<'_> {
    /// Shows a record of `state`, or one that could be stored there.
    pub(super) fn show(&self, state: &State, record: &AnyRecord) -> pb::Record {
        let opened = match record {
            AnyRecord::Incident(incident) => {
                Some(AnyRecord::Incident(open_incident(self.core, state, incident)))
            }
            AnyRecord::AlertInstance(instance) => {
                Some(AnyRecord::AlertInstance(open_instance(self.core, state, instance)))
            }
            AnyRecord::Approval(approval) => {
                Some(AnyRecord::Approval(open_approval(self.core, state, approval)))
            }
            AnyRecord::Exposure(stored) => {
                let mut shown = stored.clone();
                shown.calls = open_calls(self.core, state, &stored.tenant, &stored.calls);
                Some(AnyRecord::Exposure(shown))
            }
            _ => None,
        };
        let kind = match opened.as_ref().unwrap_or(record) {
            AnyRecord::Tenant(tenant) => Some(Kind::Tenant(m::Tenant { key: None, ..tenant.into() })),
            AnyRecord::Principal(record) => Some(Kind::Principal(open_principal(self.core, state, record))),
            AnyRecord::ApiKey(key) => Some(Kind::ApiKey((&open_key(self.core, state, key)).into())),
            AnyRecord::Role(role) => Some(Kind::Role(role.into())),
            AnyRecord::Grant(grant) => Some(Kind::Grant(grant.into())),
            AnyRecord::Restriction(rule) => Some(Kind::Restriction(rule.into())),
            AnyRecord::Deny(rule) => Some(Kind::Deny(rule.into())),
            AnyRecord::Upstream(upstream) => {
                Some(Kind::Upstream(self.hidden(self.upstream(state, upstream))))
            }
            AnyRecord::Budget(record) => {
                budgets::definitions::to_wire(&unversioned(record)).budget.map(Kind::Budget)
            }
            AnyRecord::Price(record) => prices::entries::to_wire(&unversioned(record)).price.map(Kind::Price),
            AnyRecord::Metering(record) => {
                prices::meterings::to_wire(&unversioned(record)).metering.map(Kind::Metering)
            }
            AnyRecord::Discount(record) => {
                prices::discounts::to_wire(&unversioned(record)).discount.map(Kind::Discount)
            }
            AnyRecord::ExchangeRate(record) => {
                prices::rates::to_wire(&unversioned(record)).rate.map(Kind::ExchangeRate)
            }
            AnyRecord::Webhook(record) => {
                let context = RecordContext { core: self.core, call: self.call, view: self.view };
                let shown = webhooks::definitions::readable(&context, &unversioned(record)).webhook;
                let key = secret::format_webhook_secret(&record.key);
                let fingerprint = (self.secrets == Secrets::Fingerprints).then(|| self.fingerprint(&key));
                let secret = displayed(&record.key_reference).or(fingerprint);
                shown.map(|webhook| Kind::Webhook(self.hidden(pb::Webhook { secret, ..webhook })))
            }
            AnyRecord::InspectionExemption(record) => Some(Kind::Plain(self.exemption(record))),
            AnyRecord::Lease(record) => Some(Kind::Plain(super::lease::to_wire(&self.view.state, record))),
            plain => match only1mcp_proto::log::AnyRecord::from(plain).kind {
                Some(Stored::Plain(mut record)) => {
                    record.replace_secrets(|value| match self.secrets {
                        Secrets::Hidden => displayed(value).unwrap_or_else(|| HIDDEN_SECRET.to_owned()),
                        Secrets::Fingerprints => displayed(value).unwrap_or_else(|| self.fingerprint(value)),
                    });
                    Some(Kind::Plain(self.hidden(record)))
                }
                _ => None,
            },
        };
        pb::Record { kind }
    }

    fn hidden<M: Addresses>(&self, mut message: M) -> M {
        match self.secrets {
            Secrets::Hidden => message.hide_secrets(),
            Secrets::Fingerprints => message.hide_secrets_as(|value| self.fingerprint(value)),
        }
        message
    }

    fn upstream(&self, state: &State, upstream: &Upstream) -> m::Upstream {
        let builder = RecordBuilder { core: self.core, call: self.call, view: self.view };
        if !builder.may_change(upstream) {
            let redacted = upstream.with_redacted_addresses();
            return m::Upstream::redacted(&redacted);
        }
        let readable = self.core.ports.personal.upstream(state, upstream);
        if self.secrets == Secrets::Hidden {
            return with_references(readable.as_ref().unwrap_or(upstream));
        }
        let mut shown = m::Upstream::with_secrets(readable.as_ref().unwrap_or(upstream));
        shown.secrets = None;
        shown.replace_secrets(|value| displayed(value).unwrap_or_else(|| self.fingerprint(value)));
        shown
    }

    pub(super) fn fingerprint(&self, value: &str) -> String {
        let key = self.view.state.cluster.as_ref().map(|cluster| &cluster.key_hash_key);
        // The prefix separates fingerprints from the hashes of keys, because no secret's text holds a colon.
        let mac = key.map(|key| hex::encode(&secret::mac(key, &format!("fingerprint:{value}")).0));
        let mac = mac.unwrap_or_default();
        format!("secret:{}", mac.get(..FINGERPRINT_CHARS).unwrap_or_default())
    }
}

/// Shows a record without its secrets. Writing it back keeps the stored ones.
pub(crate) fn redacted(core: &Core, call: &AdminCall, view: &View, record: &AnyRecord) -> pb::Record {
    RecordPresenter { core, call, view, secrets: Secrets::Hidden }.show(&view.state, record)
}

fn unversioned<T: Clone>(value: &T) -> Versioned<T> {
    Versioned { revision: 0, value: value.clone() }
}

/// Removes what the service sets itself, so that two records can be compared.
pub(super) fn without_stamps(mut record: pb::Record) -> pb::Record {
    match &mut record.kind {
        Some(Kind::Tenant(r)) => (r.created_at_ms, r.updated_at_ms) = (0, 0),
        Some(Kind::Principal(r)) => (r.created_at_ms, r.updated_at_ms) = (0, 0),
        Some(Kind::Upstream(r)) => (r.created_at_ms, r.updated_at_ms) = (0, 0),
        Some(Kind::Role(r)) => (r.created_at_ms, r.created_by) = (0, String::new()),
        Some(Kind::Grant(r)) => (r.created_at_ms, r.created_by) = (0, String::new()),
        Some(Kind::Budget(r)) => (r.created_at_ms, r.created_by) = (0, String::new()),
        Some(Kind::Webhook(r)) => (r.created_at_ms, r.created_by) = (0, String::new()),
        Some(Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::Alert(r)) })) => {
            r.created_at_ms = 0
        }
        Some(Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::Incident(r)) })) => {
            r.created_at_ms = 0
        }
        Some(Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::AccessReview(r)) })) => {
            r.next_at_ms = 0
        }
        Some(Kind::Price(r)) => (r.version, r.imported) = (0, false),
        Some(Kind::Discount(r)) => r.version = 0,
        Some(Kind::ExchangeRate(r)) => r.version = 0,
        Some(Kind::ApiKey(_) | Kind::Restriction(_) | Kind::Deny(_) | Kind::Metering(_) | Kind::Plain(_))
        | None => {}
    }
    record
}
