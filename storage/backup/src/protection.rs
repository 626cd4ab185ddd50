//! The encryption of backups. Each place has its own data keys, in a file `key-ring` beside the backups, wrapped by a
//! key provider.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context as _, bail, ensure};
use only1mcp_keys::{KeyError, KeyRing, KeysConfig, Owner, RingError, source};
use only1mcp_storage::Encryptor;
use tokio::time::{Duration, sleep};

use crate::place::{self, Part, Place, WriteOutcome};
use crate::warning::warn;

const RING: &str = "key-ring";
const RING_BYTES_MAX: u64 = 1 << 20;
const FIRST_TRIES: u32 = 5;
const FIRST_PAUSE: Duration = Duration::from_millis(200);
/// The owner's name in the key ring of a place. In a data directory it is the node's name.
const OWNER: &str = "backup";

/// How backups are protected.
#[derive(Clone, Debug)]
pub enum Protection {
    /// Encrypted, with keys from this source.
    Keys(Box<KeysConfig>),
    /// Not encrypted.
    Plaintext,
    /// Not specified: only backups that are not encrypted can be read.
    Unspecified,
}

impl Protection {
    /// Reads a file with a section `keys:`, such as a node's configuration.
    pub fn load(file: &Path) -> anyhow::Result<Self> {
        let text = only1mcp_text::read(file)?;
        let keys = KeysConfig::from_document(&text, file)
            .map_err(|why| anyhow::anyhow!("{}: {why}", file.display()))?;
        install_outbound(&text, file)
            .map_err(|why| anyhow::anyhow!("{}: outbound: {why}", file.display()))?;
        Ok(Self::from(keys))
    }
}

/// The key service and the bucket may need the file's `outbound` section.
fn install_outbound(text: &str, file: &Path) -> Result<(), String> {
    #[derive(serde::Deserialize)]
    struct Document {
        outbound: Option<only1mcp_outbound::OutboundConfig>,
    }
    let Some(mut config) = only1mcp_yaml::from_str::<Document>(text)?.outbound else {
        return Ok(());
    };
    config.paths().for_each(|path| *path = file.with_file_name(&*path));
    only1mcp_outbound::Settings::from_config(&config).map_err(|error| error.0)?.install();
    Ok(())
}

impl From<KeysConfig> for Protection {
    fn from(keys: KeysConfig) -> Self {
        if keys.plaintext { Self::Plaintext } else { Self::Keys(Box::new(keys)) }
    }
}

fn ring(place: &dyn Place) -> anyhow::Result<Option<KeyRing>> {
    let bytes =
        place.read(RING, RING_BYTES_MAX).with_context(|| format!("{RING} in {}", place.location()))?;
    let ring = bytes.map(|bytes| KeyRing::decode(&bytes)).transpose();
    ring.map_err(|error| with_code(error, place.location()))
}

/// Adds a stable code to the error, which distinguishes a damaged or foreign key ring from missing keys.
fn with_code(error: RingError, location: &str) -> anyhow::Error {
    let code = match &error {
        RingError::Damaged { .. } | RingError::Key(KeyError::Wrong { .. }) => " (KEY_RING_INVALID)",
        RingError::Lacks { .. } => " (KEY_MISSING)",
        _ => "",
    };
    anyhow::Error::from(error).context(format!("the keys of {location}{code}"))
}

pub(crate) fn is_encrypted(place: &dyn Place) -> anyhow::Result<bool> {
    let ring = place.read(RING, RING_BYTES_MAX).with_context(|| format!("{RING} in {}", place.location()))?;
    Ok(ring.is_some())
}

/// Returns what each key-encryption key of a place wraps, by the key's name; empty if the place is not encrypted.
pub fn key_uses(at: &str) -> anyhow::Result<BTreeMap<String, Vec<String>>> {
    let ring = ring(place::existing(at)?.as_ref())?;
    Ok(ring.map(|ring| ring.uses()).unwrap_or_default())
}

/// The opened keys of a place.
pub(crate) struct OpenKeys {
    pub(crate) encryptor: Arc<Encryptor>,
    ring: KeyRing,
    pub(crate) needs_previous: bool,
}

/// Opens the keys of a place, or creates them if the place is new.
pub(crate) async fn begin(place: &dyn Place, protection: &Protection) -> anyhow::Result<Option<OpenKeys>> {
    if ring(place)?.is_some() {
        return open(place, protection).await;
    }
    let keys = match protection {
        Protection::Keys(keys) => keys,
        Protection::Plaintext => return Ok(None),
        Protection::Unspecified => bail!(
            "choose how backups are protected: --keys FILE, with a section `keys:` as in a node's configuration; or \
             --plaintext, with which every reader has all secrets of the cluster"
        ),
    };
    let begun = place.names(Part::Manifests)?;
    ensure!(begun.is_empty(), "the backups in {} are not encrypted: name another place", place.location());
    let source = source(keys).await?.context("the keys come from nowhere")?;
    let owner = Owner { cluster: keys.cluster.clone(), node: OWNER.to_owned() };
    let recovery = source.recovery.as_deref();
    let now_ms = only1mcp_platform::now_ms();
    let (ring, keys) = KeyRing::begin(source.provider.as_ref(), &owner, recovery, now_ms).await?;
    match write_first_ring(place, &ring).await? {
        WriteOutcome::New => {
            return Ok(Some(OpenKeys {
                encryptor: Arc::new(Encryptor::with_system_randomness(keys)?),
                ring,
                needs_previous: false,
            }));
        }
        // Another first backup has stored its key ring meanwhile: this one uses the same keys.
        WriteOutcome::AlreadyExists => {}
        WriteOutcome::Unguarded => warn(&format!(
            "the store of {} does not support conditional puts (If-None-Match): let the first backup there finish \
             before you start another one (CONDITIONAL_PUT_UNKNOWN)",
            place.location()
        )),
    }
    open(place, protection).await
}

/// Writes the first key ring. A store may refuse both of two writes at the same time, so a refused write is repeated.
async fn write_first_ring(place: &dyn Place, own: &KeyRing) -> anyhow::Result<WriteOutcome> {
    for _ in 0..FIRST_TRIES {
        let written = place.write_new(RING, &own.encode()?)?;
        if written != WriteOutcome::AlreadyExists || ring(place)?.is_some() {
            return Ok(written);
        }
        sleep(FIRST_PAUSE).await;
    }
    bail!("{} refused the key ring, although it has none: try again", place.location())
}

/// Opens the keys of a place that has backups.
pub(crate) async fn open(place: &dyn Place, protection: &Protection) -> anyhow::Result<Option<OpenKeys>> {
    let location = place.location();
    let (ring, keys) = match (ring(place)?, protection) {
        (None, Protection::Keys(_)) => bail!(
            "the backups in {location} are not encrypted: leave --keys out; to restore one of them, say --plaintext \
             (NOT_ENCRYPTED)"
        ),
        (None, Protection::Plaintext | Protection::Unspecified) => return Ok(None),
        (Some(_), Protection::Plaintext | Protection::Unspecified) => {
            bail!("the backups in {location} are encrypted: give their keys with --keys FILE (ENCRYPTED)")
        }
        (Some(ring), Protection::Keys(keys)) => (ring, keys),
    };
    if let Some(file) = keys.file.as_ref().filter(|file| matches!(file.try_exists(), Ok(false))) {
        bail!(
            "{} does not exist: restore it from its copy. A new key file would not open the backups in {location} \
             (KEY_MISSING)",
            file.display()
        );
    }
    let source = source(keys).await?.context("the keys come from nowhere")?;
    let (keys, previous) =
        ring.open_or_previous(&source, keys).await.map_err(|error| with_code(error, location))?;
    if previous.is_some() {
        warn(&format!("only keys.previous opens {location}: run `ctl backup rewrap` (PREVIOUS_KEYS_IN_USE)"));
    }
    Ok(Some(OpenKeys {
        encryptor: Arc::new(Encryptor::with_system_randomness(keys)?),
        ring,
        needs_previous: previous.is_some(),
    }))
}

/// Wraps the keys of a place under the newest key of the provider. Returns the key-encryption keys that it needs now.
pub async fn rewrap(at: &str, protection: &Protection) -> anyhow::Result<Vec<String>> {
    let ring = ring(place::existing(at)?.as_ref())?;
    let ring = ring.with_context(|| format!("the backups in {at} are not encrypted (NOT_ENCRYPTED)"))?;
    let Protection::Keys(config) = protection else {
        bail!("the backups in {at} are encrypted: give their keys with --keys FILE (ENCRYPTED)")
    };
    let source = source(config).await?.context("the keys come from nowhere")?;
    let (keys, _) = ring.open_or_previous(&source, config).await.map_err(|error| with_code(error, at))?;
    let ring = ring.rewrapped(&keys, &source, only1mcp_platform::now_ms()).await?;
    place::create(at)?.write(RING, &ring.encode()?)?;
    Ok(ring.uses().into_keys().collect())
}

/// Checks that a place still has the key ring with which it was opened. Errors: it has another one, which cannot open
/// what was written since.
pub(crate) fn ensure_unchanged(place: &dyn Place, opened: Option<&KeyRing>) -> anyhow::Result<()> {
    let same = match (opened, ring(place)?) {
        (None, None) => true,
        (Some(opened), Some(now)) => opened.has_same_keys(&now),
        (None, Some(_)) | (Some(_), None) => false,
    };
    ensure!(
        same,
        "another first backup into {} began at the same time and replaced the key ring, so this backup cannot be opened. \
         Make both again, one after the other, in an empty place (KEY_RING_REPLACED)",
        place.location()
    );
    Ok(())
}

impl OpenKeys {
    /// Returns the encryptor, and the key ring for [`ensure_unchanged`].
    pub(crate) fn split(opened: Option<Self>) -> (Option<Arc<Encryptor>>, Option<KeyRing>) {
        opened.map_or((None, None), |Self { encryptor, ring, .. }| (Some(encryptor), Some(ring)))
    }
}
