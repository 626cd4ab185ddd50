//! The keys of tenants whose data stays in one region. A node can take, read and write such data only if it has the
//! tenant's key.
//!
//! A tenant's key is created with the tenant, by a node in the region. It is part of the replicated state, wrapped by
//! the key-encryption key that the tenant names. Each node in the region unwraps it once and caches it, so a later
//! provider outage has no effect. Nodes elsewhere never request it.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_cluster::idle;
use only1mcp_consensus::Handle;
use only1mcp_domain::State;
use only1mcp_domain::backoff::Backoff;
use only1mcp_domain::ids::{SubjectKeyId, TenantId};
use only1mcp_domain::model::{HeaderSecret, SlotPart, Tenant, TenantKey, Transport, Upstream};
use only1mcp_keys::{KeyError, TenantKeys, open_slot, seal_slot};
use only1mcp_storage::Key32;
use parking_lot::RwLock;
use tokio::time::{Duration, Instant, sleep, timeout};

use super::keys::{EncryptError, PersonalKeys};

/// How often to check for new tenants.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// How long a change of a tenant waits for the optional rewrapping of its key.
const RENEW_TIMEOUT: Duration = Duration::from_secs(2);
/// How often keys that may need `keys.previous` are tried again.
const PREVIOUS_INTERVAL: Duration = Duration::from_secs(60);
/// The delays after provider failures.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(60));
/// Field names in an upstream's encrypted secrets. The first field holds the upstream's id, the others one value each.
const UPSTREAM: &str = "upstream";
const HEADER: &str = "header";
const VARIABLE: &str = "variable";
const CLIENT_SECRET: &str = "client_secret";
const CLIENT_KEY: &str = "client_key";

/// Where a tenant's data may be processed, as this node sees it.
pub enum Residence {
    Anywhere,
    /// In this node's region. The node has the tenant's key.
    InRegion(SubjectKeyId, Key32),
    Elsewhere {
        region: String,
    },
    /// In this node's region. The node does not have the tenant's key yet.
    Locked,
}

impl Residence {
    /// Returns the tenant's key; `None` for a tenant without one.
    /// Errors: this node does not have the key.
    pub fn key(self) -> Result<Option<(SubjectKeyId, Key32)>, EncryptError> {
        match self {
            Self::Anywhere => Ok(None),
            Self::InRegion(id, key) => Ok(Some((id, key))),
            Self::Elsewhere { region } => Err(EncryptError::Elsewhere { region }),
            Self::Locked => Err(EncryptError::Locked),
        }
    }
}

/// The keys of tenants on this node.
pub struct Residents {
    source: TenantKeys,
    /// This node's region.
    region: String,
    opened: RwLock<BTreeMap<SubjectKeyId, Key32>>,
}

impl Residents {
    pub fn new(source: TenantKeys, region: String) -> Self {
        Self { source, region, opened: RwLock::default() }
    }

    pub fn of(&self, state: &State, tenant: &TenantId) -> Residence {
        let Some(tenant) = state.tenants.get(tenant).map(|tenant| &tenant.value) else {
            return Residence::Anywhere;
        };
        let Some(key) = &tenant.key else { return Residence::Anywhere };
        if tenant.data_region != self.region {
            return Residence::Elsewhere { region: tenant.data_region.clone() };
        }
        let opened = self.opened.read();
        opened.get(&key.id).map_or(Residence::Locked, |found| Residence::InRegion(key.id, found.clone()))
    }

    fn keep(&self, id: SubjectKeyId, key: Key32) {
        self.opened.write().insert(id, key);
    }

    /// Opens the tenant's key if this node lacks it. The key may be so new that [`run`] has not opened it yet.
    pub async fn unlock(&self, state: &State, tenant: &TenantId) -> Result<(), KeyError> {
        let found = self.locked(state).find(|(found, _)| found.id == *tenant);
        let Some((_, key)) = found else { return Ok(()) };
        let opened = self.source.open(tenant, key).await?;
        self.keep(key.id, opened);
        Ok(())
    }

    /// Sets the key of a tenant that is about to be written: a new key, its existing one, or the existing one
    /// rewrapped if the tenant names another key-encryption key. Invalid combinations are left for `apply` to refuse.
    pub async fn provide(&self, state: &State, tenant: &mut Tenant) -> Result<(), EncryptError> {
        let old = state.tenants.get(&tenant.id).map(|old| &old.value);
        let wanted = &tenant.encryption_key_id;
        tenant.key = match old.and_then(|old| old.key.as_ref().map(|key| (old, key))) {
            Some((old, key)) if *wanted == old.encryption_key_id || wanted.is_empty() => {
                // An update that changes nothing can only be meant to rewrap the key.
                if old.data_region == self.region && has_same_settings(old, tenant) {
                    Box::pin(self.source.check_renewable(&old.id, key)).await?;
                }
                Some(self.renewed(old, key).await)
            }
            Some(_) => match self.of(state, &tenant.id).key()? {
                Some((id, key)) => Some(self.source.wrap(&tenant.id, (id, &key), wanted).await?),
                None => None,
            },
            None => {
                let words = |tenant: &Tenant| (tenant.data_region.clone(), tenant.encryption_key_id.clone());
                let as_it_was = old.is_some_and(|old| words(old) == words(tenant));
                let incomplete = tenant.data_region.is_empty() || wanted.is_empty();
                if incomplete || as_it_was {
                    None
                } else if tenant.data_region != self.region {
                    return Err(EncryptError::Elsewhere { region: tenant.data_region.clone() });
                } else {
                    let (key, wrapped) = self.source.make(&tenant.id, wanted).await?;
                    self.keep(wrapped.id, key);
                    Some(wrapped)
                }
            }
        };
        Ok(())
    }

    /// Returns the key under the newest version of its key-encryption key, if possible: a tenant must stay
    /// changeable while its provider is down.
    async fn renewed(&self, tenant: &Tenant, key: &TenantKey) -> TenantKey {
        if tenant.data_region != self.region {
            return key.clone();
        }
        let error = match timeout(RENEW_TIMEOUT, Box::pin(self.source.renewed(&tenant.id, key))).await {
            Ok(Ok(renewed)) => return renewed,
            Ok(Err(error)) => error.to_string(),
            Err(error) => error.to_string(),
        };
        tracing::warn!(code = "KEYS_NOT_ROTATED", tenant = %tenant.id, %error, "the tenant's key was not rewrapped");
        key.clone()
    }

    /// Moves the values of headers and variables into the record's encrypted part.
    pub fn seal_upstream(&self, state: &State, record: &mut Upstream) -> Result<(), EncryptError> {
        record.secrets = None;
        let Some((id, key)) = self.of(state, &record.tenant).key()? else { return Ok(()) };
        let mut secrets = vec![(UPSTREAM, record.id.as_str().to_owned())];
        for header in &mut record.headers {
            secrets.push((HEADER, std::mem::take(&mut header.value)));
        }
        if let Transport::Stdio { env, .. } = &mut record.transport {
            secrets.extend(env.values_mut().map(|value| (VARIABLE, std::mem::take(value))));
        }
        secrets.extend(
            record
                .handling
                .oauth
                .as_mut()
                .map(|oauth| (CLIENT_SECRET, std::mem::take(&mut oauth.client_secret))),
        );
        let tls = record.handling.tls.as_mut();
        secrets.extend(tls.map(|tls| (CLIENT_KEY, std::mem::take(&mut tls.client_key))));
        if secrets.len() > 1 {
            let fields: Vec<_> = secrets.iter().map(|(name, value)| (*name, value.as_str())).collect();
            record.secrets = Some(seal_slot((id, &key), SlotPart::Secrets, &fields)?);
        }
        Ok(())
    }

    /// Returns the upstream with its secrets; `None` if this node cannot read them.
    pub fn open_upstream(&self, state: &State, record: &Upstream) -> Option<Upstream> {
        let mut record = record.clone();
        let Some(slot) = record.secrets.take() else { return Some(record) };
        let (_, key) = self.of(state, &record.tenant).key().ok().flatten()?;
        let fields = open_slot(&key, SlotPart::Secrets, &slot)
            .inspect_err(
                |error| tracing::error!(upstream = %record.id, %error, "cannot decrypt an upstream's secrets"),
            )
            .ok()?;
        let mut fields = fields.into_iter();
        let mut next =
            |wanted: &str| fields.next().filter(|(name, _)| name == wanted).map(|(_, value)| value);
        if next(UPSTREAM)? != record.id.as_str() {
            tracing::error!(upstream = %record.id, "an upstream's record holds the secrets of another");
            return None;
        }
        for HeaderSecret { value, .. } in &mut record.headers {
            *value = next(HEADER)?;
        }
        if let Transport::Stdio { env, .. } = &mut record.transport {
            for value in env.values_mut() {
                *value = next(VARIABLE)?;
            }
        }
        if let Some(oauth) = &mut record.handling.oauth {
            oauth.client_secret = next(CLIENT_SECRET)?;
        }
        if let Some(tls) = &mut record.handling.tls {
            tls.client_key = next(CLIENT_KEY)?;
        }
        Some(record)
    }

    /// Returns the key-encryption keys that tenants of this region need, and what each wraps.
    pub fn wraps(&self, state: &State) -> BTreeMap<String, Vec<String>> {
        let mut out: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (tenant, key) in self.regional_tenants(state) {
            out.entry(key.by.clone()).or_default().push(format!("the key of tenant {}", tenant.id));
        }
        out
    }

    /// Returns the tenants whose data stays in this node's region, with their wrapped keys.
    pub fn regional_tenants<'s>(
        &self,
        state: &'s State,
    ) -> impl Iterator<Item = (&'s Tenant, &'s TenantKey)> + use<'s, '_> {
        let tenants = state.tenants.values().map(|tenant| &tenant.value);
        let regional_tenants = tenants.filter(|tenant| tenant.data_region == self.region);
        regional_tenants.filter_map(|tenant| Some((tenant, tenant.key.as_ref()?)))
    }

    /// Returns the tenants of this region whose key may need `keys.previous`.
    pub fn on_previous<'s>(&self, state: &'s State) -> Vec<(&'s Tenant, &'s TenantKey)> {
        self.regional_tenants(state).filter(|(_, key)| self.source.may_need_previous(key)).collect()
    }

    /// Returns the tenants of this region whose key this node does not have yet.
    pub fn locked<'s>(
        &self,
        state: &'s State,
    ) -> impl Iterator<Item = (&'s Tenant, &'s TenantKey)> + use<'s, '_> {
        let lacks = |id| !self.opened.read().contains_key(id);
        self.regional_tenants(state).filter(move |(_, key)| lacks(&key.id))
    }
}

fn has_same_settings(old: &Tenant, new: &Tenant) -> bool {
    *old == Tenant {
        key: old.key.clone(),
        created_at: old.created_at,
        updated_at: old.updated_at,
        ..new.clone()
    }
}

/// A key that could not be unwrapped, and when to retry.
struct Failed {
    pause: Duration,
    next: Instant,
}

/// Unwraps the keys of this region's tenants as they are added, until the node stops. One tenant's failing provider
/// does not delay the others.
pub async fn run(handle: Handle, keys: Arc<PersonalKeys>) {
    let residents = keys.residents();
    let mut failed: BTreeMap<SubjectKeyId, Failed> = BTreeMap::new();
    loop {
        let state = handle.state();
        let lacking: Vec<_> = residents
            .locked(&state)
            .filter(|(_, key)| failed.get(&key.id).is_none_or(|failed| Instant::now() >= failed.next))
            .collect();
        for (tenant, key) in lacking {
            match residents.source.open(&tenant.id, key).await {
                Ok(opened) => {
                    residents.keep(key.id, opened);
                    failed.remove(&key.id);
                    tracing::info!(tenant = %tenant.id, "this node has the tenant's key");
                }
                Err(error) => {
                    let pause =
                        failed.get(&key.id).map_or(BACKOFF.first(), |failed| BACKOFF.after(failed.pause));
                    log_locked(tenant, &error);
                    failed.insert(key.id, Failed { pause, next: Instant::now() + pause });
                }
            }
        }
        sleep(CHECK_INTERVAL).await;
    }
}

/// Finds out which tenants no longer need `keys.previous`, and logs the others, until the node stops.
pub async fn watch_previous(keys: Arc<PersonalKeys>) {
    let residents = keys.residents();
    loop {
        idle(sleep(PREVIOUS_INTERVAL)).await;
        let state = keys.handle().state();
        for (tenant, key) in residents.on_previous(&state) {
            if let Err(error) = residents.source.open(&tenant.id, key).await {
                tracing::warn!(code = "PREVIOUS_KEYS_IN_USE", tenant = %tenant.id, %error, "no provider opens the tenant's key");
            }
        }
    }
}

fn log_locked(tenant: &Tenant, error: &KeyError) {
    tracing::error!(
        code = "TENANT_KEY_LOCKED", tenant = %tenant.id, key = tenant.encryption_key_id, %error,
        "this node cannot open the tenant's key: it refuses the tenant's calls and tries again"
    );
}
