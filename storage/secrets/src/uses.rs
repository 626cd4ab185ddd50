//! Finds the fields that hold references.

use std::collections::BTreeMap;

use imbl::OrdMap;
use only1mcp_domain::State;
use only1mcp_domain::ids::{RecordId, TenantId, UpstreamId, WebhookId};
use only1mcp_domain::model::{
    AnyRecord, Checker, LoginPolicy, Provider, RecordName, Sender, Sink, Tenant, TenantStatus, Upstream,
    Webhook,
};
use only1mcp_domain::secret_reference::{
    HasSecrets as _, Reference, SecretField, SecretFormat, Template, is_stored_reference,
};
use only1mcp_domain::state::Versioned;

use crate::resolver::ResolverHost;

pub(crate) type Table<Id, T> = OrdMap<(TenantId, Id), Versioned<T>>;

/// The records with secrets, except upstreams. Copies share structure, so they are cheap to make and to compare.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Tables {
    pub(crate) checkers: Table<RecordId, Checker>,
    pub(crate) login_policies: Table<RecordId, LoginPolicy>,
    pub(crate) providers: Table<RecordId, Provider>,
    pub(crate) senders: Table<RecordId, Sender>,
    pub(crate) sinks: Table<RecordId, Sink>,
    pub(crate) webhooks: Table<WebhookId, Webhook>,
}

impl Tables {
    pub(crate) fn of(state: &State) -> Self {
        Self {
            checkers: state.plain.checkers.clone(),
            login_policies: state.plain.login_policies.clone(),
            providers: state.plain.providers.clone(),
            senders: state.plain.senders.clone(),
            sinks: state.plain.sinks.clone(),
            webhooks: state.webhooks.clone(),
        }
    }

    pub(crate) fn put_into(self, state: &mut State) {
        let plain = &mut *state.plain;
        Self {
            checkers: plain.checkers,
            login_policies: plain.login_policies,
            providers: plain.providers,
            senders: plain.senders,
            sinks: plain.sinks,
            webhooks: state.webhooks,
        } = self;
    }

    fn records(&self) -> impl Iterator<Item = AnyRecord> {
        fn all<Id: Ord, T: Clone + Into<AnyRecord>>(table: &Table<Id, T>) -> impl Iterator<Item = AnyRecord> {
            table.values().map(|record| record.value.clone().into())
        }
        let Self { checkers, login_policies, providers, senders, sinks, webhooks } = self;
        all(checkers)
            .chain(all(login_policies))
            .chain(all(providers))
            .chain(all(senders))
            .chain(all(sinks))
            .chain(all(webhooks))
    }
}

/// A record and the name of its field.
pub(crate) type Place = (RecordName, String);

#[derive(PartialEq)]
pub(crate) struct Use {
    pub(crate) format: SecretFormat,
    pub(crate) stored: String,
    pub(crate) references: Vec<Reference>,
}

impl Use {
    /// Returns `None` for a literal.
    pub(crate) fn of(field: &SecretField<'_>) -> Option<Self> {
        let stored = is_stored_reference(field.text).then(|| field.text.clone())?;
        let references =
            Template::from_stored(&stored).iter().flat_map(Template::references).cloned().collect();
        Some(Self { format: field.format, stored, references })
    }
}

#[derive(Default)]
pub(crate) struct Uses {
    pub(crate) fields: BTreeMap<Place, Use>,
    /// Upstreams for which this node lacks the tenant's key.
    pub(crate) unreadable: Vec<Upstream>,
    tables: Tables,
    upstreams: Table<UpstreamId, Upstream>,
    tenants: OrdMap<TenantId, Versioned<Tenant>>,
}

impl Uses {
    pub(crate) fn find(state: &State, host: &dyn ResolverHost) -> Self {
        let is_open = |id: &TenantId| {
            state.tenants.get(id).is_some_and(|tenant| tenant.value.status != TenantStatus::Closed)
        };
        let (tables, mut fields, mut unreadable) = (Tables::of(state), BTreeMap::new(), Vec::new());
        let upstreams = state.upstreams.values().map(|record| &record.value).filter_map(|upstream| {
            let decrypted = host.decrypt(state, upstream);
            unreadable.extend(decrypted.is_none().then(|| upstream.clone()));
            decrypted.map(AnyRecord::from)
        });
        for mut record in upstreams.chain(tables.records()) {
            let name = record.name();
            for field in record.secret_fields() {
                if let Some(used) = Use::of(&field).filter(|_| is_open(&name.tenant)) {
                    fields.insert((name.clone(), field.name), used);
                }
            }
        }
        Self {
            fields,
            unreadable,
            tables,
            upstreams: state.upstreams.clone(),
            tenants: state.tenants.clone(),
        }
    }

    pub(crate) fn is_current(&self, state: &State, host: &dyn ResolverHost) -> bool {
        self.upstreams == state.upstreams
            && self.tenants == state.tenants
            && self.tables == Tables::of(state)
            && self.unreadable.iter().all(|upstream| host.decrypt(state, upstream).is_none())
    }
}
