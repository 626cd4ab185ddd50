//! The in-memory generation keys and personal keys, which encrypt and decrypt personal data.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use only1mcp_consensus::Handle;
use only1mcp_domain::State;
use only1mcp_domain::activity::Caller;
use only1mcp_domain::audit::DigestKey;
use only1mcp_domain::command::Entry;
use only1mcp_domain::ids::{Digest, PrincipalId, SubjectKeyId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    EncryptedSlot, HeldGenerations, Incident, Personal, Principal, SlotPart, Tags, WrappedKey,
};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_keys::{
    Inner, KeyError, TenantKeys, generation_check, new_subject_key, seal_slot, unwrap_subject, wrap_subject,
};
use only1mcp_storage::Key32;
use parking_lot::{Mutex, RwLock};

use super::encryptable::Encryptable;
use super::generations::is_first_generation_pending;
use super::reasons::encrypt_texts_of;
use super::residents::Residents;
use super::session_contexts::SessionContexts;
use super::store::GenerationStore;
use crate::encryption::rotate::Rotation;

/// The maximum number of personal keys kept unwrapped. When there are more, all are dropped and unwrapped again on
/// demand.
const KNOWN_MAX: usize = 131_072;

/// Field names in the encrypted data of a principal whose data stays in a region. Each attribute is one `ATTRIBUTE`
/// field followed by one `VALUE` field.
const ATTRIBUTE: &str = "attribute";
const VALUE: &str = "value";

/// Splits a principal's decrypted fields into attributes and other fields.
pub(super) fn attributes_of(fields: Vec<(String, String)>) -> (Vec<(String, String)>, Tags) {
    let (mut rest, mut attributes) = (Vec::new(), Tags::new());
    let mut fields = fields.into_iter();
    while let Some((name, value)) = fields.next() {
        if name == ATTRIBUTE {
            attributes.insert(value, fields.next().map(|(_, value)| value).unwrap_or_default());
        } else {
            rest.push((name, value));
        }
    }
    (rest, attributes)
}

/// Why personal data could not be encrypted.
#[derive(Debug, thiserror::Error)]
pub(super) enum EncryptError {
    #[error("this node has no key of generation {0}")]
    NoGeneration(u32),
    #[error("the tenant's data stays in region {region}, where this node is not")]
    Elsewhere { region: String },
    #[error("this node does not have the tenant's key yet")]
    Locked,
    #[error(transparent)]
    Key(#[from] KeyError),
}

fn no_generation_yet() -> KeyError {
    let detail = "the first generation of personal keys waits for it, and until then nobody gets a name or an address; the \
                  leader's log says why (GENERATION_WAITS)";
    KeyError::Unavailable { provider: "the source of keys", detail: detail.to_owned() }
}

/// Returns the ISO 3166 code of an address's country, if it is known.
type Locate = Box<dyn Fn(IpAddr) -> Option<String> + Send + Sync>;

/// Encrypts an address, its country and a user agent under a person's key.
fn context(
    (id, key): &(SubjectKeyId, Key32),
    ip: Option<IpAddr>,
    user_agent: &str,
    locate: Option<&Locate>,
) -> Option<EncryptedSlot> {
    let country = ip.zip(locate).and_then(|(ip, locate)| locate(ip));
    let ip = ip.map(|ip| ip.to_string()).unwrap_or_default();
    let mut fields = vec![("ip_address", ip.as_str()), ("user_agent", user_agent)];
    fields.extend(country.as_deref().map(|code| ("geo_location", code)));
    seal_slot((*id, key), SlotPart::Context, &fields)
        .inspect_err(|error| tracing::error!(%error, "cannot encrypt an address; omitting it"))
        .ok()
}

/// A person's key, and the digest key derived from it by their first call. An erasure drops both together.
struct UnwrappedKey {
    key: Key32,
    digest_key: Option<Box<DigestKey>>,
}

pub struct PersonalKeys {
    handle: Handle,
    store: GenerationStore,
    generations: RwLock<BTreeMap<u32, Key32>>,
    subject_keys: Mutex<BTreeMap<SubjectKeyId, UnwrappedKey>>,
    residents: Residents,
    contexts: SessionContexts,
    locate: OnceLock<Locate>,
    may_have_lost_keys: AtomicBool,
}

impl PersonalKeys {
    /// `region` is this node's region; `tenants` provides the keys of tenants whose data stays there.
    pub fn new(
        handle: Handle,
        (store, generations): (GenerationStore, BTreeMap<u32, Key32>),
        (tenants, region): (TenantKeys, String),
    ) -> Arc<Self> {
        let generations = RwLock::new(generations);
        let residents = Residents::new(tenants, region);
        Arc::new(Self {
            handle,
            store,
            generations,
            subject_keys: Mutex::default(),
            residents,
            contexts: SessionContexts::default(),
            locate: OnceLock::new(),
            may_have_lost_keys: AtomicBool::default(),
        })
    }

    /// Records the country with each address from now on.
    pub fn locate_with(&self, locate: impl Fn(IpAddr) -> Option<String> + Send + Sync + 'static) {
        self.locate.get_or_init(|| Box::new(locate));
    }

    pub(super) fn residents(&self) -> &Residents {
        &self.residents
    }

    /// Returns the number of this region's tenants whose calls are refused because their key is not here yet.
    pub fn tenants_locked(&self) -> usize {
        self.residents.locked(&self.handle.state()).count()
    }

    /// Returns the number of this region's tenants whose key may need `keys.previous`.
    pub fn tenants_on_previous(&self) -> usize {
        self.residents.on_previous(&self.handle.state()).len()
    }

    /// Returns the key-encryption keys that tenants of this region need, and what each wraps.
    pub fn tenant_wraps(&self) -> BTreeMap<String, Vec<String>> {
        self.residents.wraps(&self.handle.state())
    }

    /// Checks that a node with `config` would get the keys of this region's tenants.
    pub async fn check_tenant_keys(&self, config: &only1mcp_keys::KeysConfig) -> anyhow::Result<()> {
        let (source, state) = (TenantKeys::of(config).await?, self.handle.state());
        let tenants = Vec::from_iter(self.residents.regional_tenants(&state));
        for (tenant, key) in tenants {
            let opened = source.open(&tenant.id, key).await;
            opened.map_err(|error| anyhow::anyhow!("the key of tenant {}: {error}", tenant.id))?;
        }
        Ok(())
    }

    pub(super) fn handle(&self) -> &Handle {
        &self.handle
    }

    pub(super) fn generation(&self, generation: u32) -> Option<Key32> {
        let generations = self.generations.read();
        generations.get(&generation).cloned()
    }

    /// Returns the current generation and its key, if this node has exactly that key.
    pub(super) fn in_force(&self, state: &State) -> Option<(u32, Key32)> {
        let (generation, check) = (state.erasure.generation, state.erasure.check?);
        let key = self.generation(generation).filter(|key| generation_check(key) == check)?;
        Some((generation, key))
    }

    /// Whether this node has the key of `generation` that has the check value `check`.
    pub(super) fn has(&self, generation: u32, check: &Digest) -> bool {
        self.generation(generation).is_some_and(|key| generation_check(&key) == *check)
    }

    /// Whether a call of [`PersonalKeys::forget`] is still to be completed, in this process or from an earlier one.
    pub(super) fn is_destruction_pending(&self) -> bool {
        self.store.has_keys_to_destroy()
    }

    /// The rotation of this node's keys; `None` if nothing is encrypted.
    pub fn rotation(&self) -> Option<Arc<Rotation>> {
        self.store.rotation().cloned()
    }

    /// Returns the generations whose keys this node holds, as it reports them to the cluster; `None` if it holds none.
    pub(super) fn held(&self, state: &State) -> Option<HeldGenerations> {
        let destroyed_at = TimestampMs(self.store.destroyed_at_ms());
        let generations = self.generations.read();
        let (oldest, _) = generations.first_key_value()?;
        let (newest, key) = generations.last_key_value()?;
        // A key that was removed here can still be opened until the key that wrapped it is destroyed.
        let reported = state.erasure.held.get(&self.handle.node()).map(|held| held.oldest);
        let oldest = reported.filter(|_| self.is_destruction_pending()).unwrap_or(*oldest).min(*oldest);
        // A newer copy of the key file would open a locked generation, so it is not destroyed yet.
        let oldest = self.locked_generations().into_iter().fold(oldest, u32::min);
        Some(HeldGenerations { oldest, newest: *newest, check: generation_check(key), destroyed_at })
    }

    /// Returns the generations that this node stores, but for which its key file has no key.
    pub fn locked_generations(&self) -> BTreeSet<u32> {
        self.store.rotation().map(|rotation| rotation.locked_generations()).unwrap_or_default()
    }

    /// After the key file was replaced by a copy, stores again each generation that is only in memory or only in the file.
    pub(super) async fn follow_key_file(&self) -> anyhow::Result<()> {
        let Some(rotation) = self.store.rotation() else { return Ok(()) };
        let Some(mut in_file) = rotation.generations_in_key_file().await else { return Ok(()) };
        for generation in rotation.ring().await.generations() {
            if let Some(key) = self.generation(generation).xor(in_file.remove(&generation)) {
                self.keep(generation, key).await?;
                tracing::info!(generation, "the key file was replaced; it now opens this generation");
            }
        }
        Ok(())
    }

    /// Asks to wrap lost keys again, because a restart would not open every generation.
    pub fn suspect_lost_keys(&self) {
        self.may_have_lost_keys.store(true, Ordering::Relaxed);
    }

    /// Stores again each generation that is still in memory, but whose key the key service has lost.
    pub(super) async fn wrap_lost_keys(&self) -> anyhow::Result<()> {
        let is_due = self.may_have_lost_keys.swap(false, Ordering::Relaxed);
        let Some(rotation) = self.store.rotation().filter(|_| is_due) else { return Ok(()) };
        for generation in rotation.lost_generations().await {
            if let Some(key) = self.generation(generation) {
                self.keep(generation, key).await?;
                tracing::warn!(
                    code = "KEY_WRAPPED_AGAIN",
                    generation,
                    "the key service has lost this generation's key; it now has a new one"
                );
            }
        }
        Ok(())
    }

    /// Stores a generation key. Durable on return.
    pub(super) async fn keep(&self, generation: u32, key: Key32) -> anyhow::Result<()> {
        self.store.keep(generation, &key).await?;
        let mut generations = self.generations.write();
        generations.insert(generation, key);
        Ok(())
    }

    /// Destroys the generation keys before `oldest`, first on disk and then in memory.
    pub(super) async fn forget(&self, oldest: u32) -> anyhow::Result<()> {
        self.store.forget(oldest).await?;
        let mut generations = self.generations.write();
        generations.retain(|generation, _| *generation >= oldest);
        Ok(())
    }

    /// Destroys all generation keys, after this node was removed from the cluster.
    pub async fn forget_all(&self) -> anyhow::Result<()> {
        self.forget(u32::MAX).await
    }

    /// Returns a person's key; `None` after the person was erased.
    pub(super) fn of(
        &self,
        state: &State,
        tenant: &TenantId,
        principal: &PrincipalId,
    ) -> Option<(SubjectKeyId, Key32)> {
        self.with_key(state, (tenant, principal), |id, unwrapped| (id, unwrapped.key.clone()))
    }

    /// Returns the key for the digests of a person's calls; `None` after the person was erased.
    pub(super) fn digest_key_of(
        &self,
        state: &State,
        person: (&TenantId, &PrincipalId),
    ) -> Option<DigestKey> {
        self.with_key(state, person, |_, UnwrappedKey { key, digest_key }| {
            DigestKey::clone(digest_key.get_or_insert_with(|| Box::new(DigestKey::of_person(key.bytes()))))
        })
    }

    /// Returns the key of that id; `None` after the person was erased.
    pub(super) fn by_id(&self, state: &State, id: SubjectKeyId) -> Option<Key32> {
        let (tenant, principal) = state.lookup.subject_of(id)?;
        self.of(state, tenant, principal).map(|(_, key)| key)
    }

    fn with_key<T>(
        &self,
        state: &State,
        person: (&TenantId, &PrincipalId),
        read: impl FnOnce(SubjectKeyId, &mut UnwrappedKey) -> T,
    ) -> Option<T> {
        let wrapped = state.subjects.get(&(person.0.clone(), person.1.clone()))?.key.as_ref()?;
        let mut known = self.subject_keys.lock();
        if let Some(unwrapped) = known.get_mut(&wrapped.id) {
            return Some(read(wrapped.id, unwrapped));
        }
        let tenant = self.residents.of(state, person.0).key().ok()?.map(|(_, key)| key);
        let generation = self.generation(wrapped.generation)?;
        let key = unwrap_subject(&generation, person, wrapped)
            .and_then(|inner| inner.open(tenant.as_ref(), person, wrapped.id))
            .inspect_err(|error| tracing::error!(key = %wrapped.id, %error, "cannot unwrap a personal key"))
            .ok()?;
        if known.len() >= KNOWN_MAX {
            known.clear();
        }
        Some(read(wrapped.id, known.entry(wrapped.id).or_insert(UnwrappedKey { key, digest_key: None })))
    }

    /// Drops the keys of erased persons from memory.
    pub(super) fn forget_erased(&self, state: &State) {
        let mut known = self.subject_keys.lock();
        known.retain(|id, _| state.lookup.subject_of(*id).is_some());
    }

    /// Makes a key for a person that has none, wrapped by the current generation.
    pub(super) fn make(
        &self,
        state: &State,
        person: (&TenantId, &PrincipalId),
    ) -> Result<(Key32, WrappedKey), EncryptError> {
        let none = EncryptError::NoGeneration(state.erasure.generation);
        let (generation, by) = self.in_force(state).ok_or(none)?;
        let tenant = self.residents.of(state, person.0).key()?.map(|(_, key)| key);
        let (id, key) = new_subject_key()?;
        let inner = Inner::new(tenant.as_ref(), person, (id, &key))?;
        let wrapped = wrap_subject((generation, &by), person, (id, &inner))?;
        Ok((key, wrapped))
    }

    /// Wraps a person's key by the current generation. The key itself is not unwrapped for that.
    pub(super) fn rewrapped(
        &self,
        (generation, by): (u32, &Key32),
        person: (&TenantId, &PrincipalId),
        old: &WrappedKey,
    ) -> Result<WrappedKey, EncryptError> {
        let none = EncryptError::NoGeneration(old.generation);
        let inner = unwrap_subject(&self.generation(old.generation).ok_or(none)?, person, old)?;
        Ok(wrap_subject((generation, by), person, (old.id, &inner))?)
    }

    pub(super) fn context(&self, state: &State, caller: &Caller) -> Option<EncryptedSlot> {
        let Caller { tenant, principal, session, ip, user_agent, .. } = caller;
        let key = self.of(state, tenant, principal)?;
        let encrypt = || context(&key, *ip, user_agent, self.locate.get());
        match session {
            Some(session) => self.contexts.reuse_or(*session, (&key.1, *ip, user_agent), encrypt),
            None => encrypt(),
        }
    }

    /// Encrypts fields under a person's key, as `SlotPart::Secrets`; `None` if this node has no such key.
    pub fn encrypt_for(
        &self,
        (tenant, principal): &(TenantId, PrincipalId),
        fields: &[(&str, &str)],
    ) -> Option<EncryptedSlot> {
        let (id, key) = self.of(&self.handle.state(), tenant, principal)?;
        seal_slot((id, &key), SlotPart::Secrets, fields).ok()
    }

    /// Encrypts the personal data in an administrative entry.
    /// Errors: personal data has to be encrypted, and this node cannot.
    pub(super) async fn seal_all(&self, entry: &mut Entry) -> Result<(), EncryptError> {
        let mut state = self.handle.state();
        self.encrypt_reason(&state, entry).await?;
        self.encrypt_key_label(&state, &mut entry.command).await?;
        let encryptable = Encryptable::of(&mut entry.command, &entry.actor.principal);
        for tenant in encryptable.owners() {
            self.residents.unlock(&state, &tenant).await?;
        }
        for tenant in encryptable.tenants {
            self.residents.provide(&state, tenant).await?;
            // The same entry may hold the tenant's first principals and upstreams, which its new key has to encrypt.
            if tenant.key.is_some() {
                let record = Versioned { revision: 0, value: tenant.clone() };
                Arc::make_mut(&mut state).tenants.insert(tenant.id.clone(), record);
            }
        }
        let actor = &mut entry.actor;
        // A person who is created at first login has only just received a key.
        let mut own = self.of(&state, &actor.tenant, &actor.principal);
        let mut about =
            encryptable.confidential.as_ref().and_then(|(tenant, id, _)| self.of(&state, tenant, id));
        let mut incidents = encryptable.incidents;
        for principal in encryptable.principals {
            let key = self.seal_record(&state, principal)?;
            // The state does not have the key of a person whom this entry creates.
            if let Some((id, key)) = &key {
                let is_about = |one: &mut &mut Incident| {
                    one.tenant == principal.tenant && one.principal == principal.id.as_str()
                };
                for incident in incidents.extract_if(.., is_about) {
                    let plain = incident.clone();
                    encrypt_texts_of(incident, (*id, key))?;
                    self.keep_unchanged_texts(&state, &plain, incident);
                }
            }
            // A command with a confidential text holds no other record than that of its person.
            about = about.or_else(|| key.clone());
            if (&principal.tenant, &principal.id) == (&actor.tenant, &actor.principal) {
                own = key.or(own);
            }
        }
        let new_key = about.clone();
        if let Some((_, _, confidential)) = encryptable.confidential {
            let (id, key) = about.ok_or(EncryptError::NoGeneration(state.erasure.generation))?;
            let text = std::mem::take(&mut confidential.text);
            confidential.slot = Some(seal_slot((id, &key), SlotPart::Secrets, &[("text", &text)])?);
        }
        if actor.ip.is_some() || !actor.user_agent.is_empty() {
            actor.personal =
                own.and_then(|own| context(&own, actor.ip, &actor.user_agent, self.locate.get()));
            actor.ip = None;
            actor.user_agent.clear();
        }
        for incident in incidents {
            self.encrypt_incident(&state, incident).await?;
        }
        for upstream in encryptable.upstreams {
            self.residents.seal_upstream(&state, upstream)?;
        }
        self.encrypt_names(&state, entry, new_key)
    }

    /// Returns the person's key if the record is encrypted.
    fn seal_record(
        &self,
        state: &State,
        record: &mut Principal,
    ) -> Result<Option<(SubjectKeyId, Key32)>, EncryptError> {
        let resident = self.residents.of(state, &record.tenant).key()?.is_some();
        if is_first_generation_pending(state) {
            // The principal's id is stored in plaintext, so a name equal to it reveals nothing.
            let name = record.display_name.as_str();
            let names_nobody = (name.is_empty() || name == record.id.as_str()) && record.email.is_empty();
            return if names_nobody && !resident { Ok(None) } else { Err(no_generation_yet().into()) };
        }
        let person = (&record.tenant, &record.id);
        let known = state.subjects.get(&(record.tenant.clone(), record.id.clone()));
        let (key, wrapped) = match known.and_then(|subject| subject.key.as_ref()) {
            Some(wrapped) => {
                let none = || EncryptError::NoGeneration(wrapped.generation);
                (self.of(state, person.0, person.1).ok_or_else(none)?.1, None)
            }
            None => {
                let (key, wrapped) = self.make(state, person)?;
                (key, Some(wrapped))
            }
        };
        let id = wrapped.as_ref().or(known.and_then(|subject| subject.key.as_ref())).map(|key| key.id);
        let mut fields =
            vec![("display_name", record.display_name.as_str()), ("email", record.email.as_str())];
        let attributes = std::mem::take(&mut record.attributes);
        if resident {
            for (name, value) in &attributes {
                fields.extend([(ATTRIBUTE, name.as_str()), (VALUE, value.as_str())]);
            }
        }
        // Decisions read the attributes from the record. Events have their values only here.
        let names: Vec<String> = attributes.keys().map(|name| format!("{ATTRIBUTE} {name}")).collect();
        let bytes: usize = names.iter().chain(attributes.values()).map(String::len).sum();
        if !resident && bytes <= limits::RESIDENT_BYTES_MAX / 2 {
            fields.extend(names.iter().map(String::as_str).zip(attributes.values().map(String::as_str)));
        }
        // The same slot is used before and after a change; the event says which of the two it belongs to.
        let id = id.unwrap_or_default();
        let slot = seal_slot((id, &key), SlotPart::After, &fields)?;
        record.personal =
            Some(Personal { slot, key: wrapped, ends_invitation: state.is_invited_elsewhere(record) });
        record.display_name.clear();
        record.email.clear();
        if !resident {
            record.attributes = attributes;
        }
        Ok(Some((id, key)))
    }
}
