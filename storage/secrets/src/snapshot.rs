//! The usable values at one moment, and the records that result from them. Calls read nothing else.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use arc_swap::ArcSwapOption;
use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Upstream;
use only1mcp_domain::secret_reference::{HasSecrets, SecretFormat, is_stored_reference};
use zeroize::Zeroizing;

use crate::format::webhook_key;
use crate::uses::{Table, Tables};

/// The checked value of a field.
#[derive(PartialEq)]
pub(crate) struct FieldValue {
    pub(crate) format: SecretFormat,
    pub(crate) stored: String,
    pub(crate) value: Zeroizing<String>,
}

/// The values of records, by tenant and id.
pub(crate) type Values = BTreeMap<TenantId, BTreeMap<String, Vec<FieldValue>>>;

/// The latest input and its result.
type Memo<In, Out = In> = ArcSwapOption<(In, Out)>;

#[derive(Default)]
pub(crate) struct Snapshot {
    pub(crate) generation: u64,
    pub(crate) of_upstreams: Values,
    pub(crate) of_others: Values,
    upstreams: BTreeMap<TenantId, BTreeMap<String, Memo<Arc<Upstream>>>>,
    tables: Memo<Tables>,
    state: Memo<Weak<State>, Arc<State>>,
}

impl Snapshot {
    pub(crate) fn new(generation: u64, of_upstreams: Values, of_others: Values) -> Self {
        let upstreams = of_upstreams
            .iter()
            .map(|(tenant, own)| (tenant.clone(), own.keys().map(|id| (id.clone(), Memo::empty())).collect()))
            .collect();
        Self { generation, of_upstreams, of_others, upstreams, ..Self::default() }
    }

    pub(crate) fn upstream(&self, stored: Arc<Upstream>) -> Arc<Upstream> {
        let (tenant, id) = (&stored.tenant, stored.id.as_str());
        let Some(memo) = self.upstreams.get(tenant).and_then(|own| own.get(id)) else { return stored };
        if let Some((_, resolved)) = memo.load().as_deref().filter(|(known, _)| *known == stored) {
            return resolved.clone();
        }
        let resolved = resolve(&self.of_upstreams, tenant, id, &*stored).map(|mut resolved| {
            let mut unresolved = Upstream::clone(&stored);
            let references =
                unresolved.secret_fields().into_iter().filter(|field| is_stored_reference(field.text));
            resolved.handling.resolved_fields = references.map(|field| field.name).collect();
            Arc::new(resolved)
        });
        let resolved = resolved.unwrap_or_else(|| stored.clone());
        memo.store(Some(Arc::new((stored, resolved.clone()))));
        resolved
    }

    pub(crate) fn state(&self, stored: &Arc<State>) -> Arc<State> {
        if self.of_others.is_empty() {
            return stored.clone();
        }
        if let Some((known, resolved)) = self.state.load().as_deref()
            && std::ptr::eq(known.as_ptr(), Arc::as_ptr(stored))
        {
            return resolved.clone();
        }
        let mut resolved = State::clone(stored);
        self.tables(Tables::of(stored)).put_into(&mut resolved);
        let resolved = Arc::new(resolved);
        self.state.store(Some(Arc::new((Arc::downgrade(stored), resolved.clone()))));
        resolved
    }

    /// Lets go of the last state, so that deleted records do not stay in memory on an idle node.
    pub(crate) fn release_state(&self) {
        self.state.store(None);
    }

    fn tables(&self, stored: Tables) -> Tables {
        if let Some((_, resolved)) = self.tables.load().as_deref().filter(|(known, _)| *known == stored) {
            return resolved.clone();
        }
        let resolved = Tables {
            checkers: self.table(&stored.checkers, |_| {}),
            login_policies: self.table(&stored.login_policies, |_| {}),
            providers: self.table(&stored.providers, |_| {}),
            senders: self.table(&stored.senders, |_| {}),
            sinks: self.table(&stored.sinks, |_| {}),
            webhooks: self.table(&stored.webhooks, |webhook| {
                if let Some(key) = webhook_key(&webhook.key_reference) {
                    (webhook.key, webhook.key_reference) = (key, String::new());
                }
            }),
        };
        self.tables.store(Some(Arc::new((stored, resolved.clone()))));
        resolved
    }

    fn table<Id: Ord + Clone + AsRef<str>, T: HasSecrets>(
        &self,
        stored: &Table<Id, T>,
        finish: fn(&mut T),
    ) -> Table<Id, T> {
        let mut table = stored.clone();
        for (key, record) in stored {
            if let Some(mut resolved) = resolve(&self.of_others, &key.0, key.1.as_ref(), &record.value)
                && let Some(record) = table.get_mut(key)
            {
                finish(&mut resolved);
                record.value = resolved;
            }
        }
        table
    }
}

/// A field gets only a value that was read for its tenant and its exact text, and checked for its format.
fn resolve<T: HasSecrets>(values: &Values, tenant: &TenantId, id: &str, record: &T) -> Option<T> {
    let (values, mut record) = (values.get(tenant)?.get(id)?, record.clone());
    for field in record.secret_fields() {
        if let Some(found) = values.iter().find(|one| one.format == field.format && one.stored == *field.text)
        {
            found.value.as_str().clone_into(field.text);
        }
    }
    Some(record)
}
