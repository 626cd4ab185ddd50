//! Creates a provider from a configuration, and opens the key ring of a data directory or of a backup location.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_storage::{DataDirectory, Encryptor, Key32};

use crate::aws_kms::{AwsKms, AwsKmsOptions};
use crate::config::{AwsKmsConfig, GenerationKeys, KeysConfig};
use crate::context::KeyContext;
use crate::key_file::KeyFile;
use crate::kms_region::KmsRegion;
use crate::provider::{KeyError, KeyProvider, Purpose};
use crate::recovery::RecoveryPublic;
use crate::ring::{KeyRing, Owner, RingError};
use crate::service::ServiceKeys;

/// A provider and the recovery key, as configured.
#[derive(Clone)]
pub struct Source {
    pub provider: Arc<dyn KeyProvider>,
    pub recovery: Option<Arc<RecoveryPublic>>,
}

/// A directory's key ring with its unwrapped keys.
pub struct Opened {
    pub ring: KeyRing,
    pub encryptor: Arc<Encryptor>,
    /// The keys that wrap personal keys, by generation.
    pub generations: BTreeMap<u32, Key32>,
}

/// Creates the configured provider; `None` if encryption is off. Only files are read, and no request is sent yet.
pub async fn source(keys: &KeysConfig) -> Result<Option<Source>, KeyError> {
    let recovery = match &keys.recovery {
        Some(path) => {
            let failed = |detail: String| KeyError::File { path: path.display().to_string(), detail };
            let text = only1mcp_text::read(path).map_err(|error| failed(error.to_string()))?;
            let public = RecoveryPublic::parse(&text).map_err(|error| failed(error.to_string()))?;
            Some(Arc::new(public))
        }
        None => None,
    };
    let provider: Arc<dyn KeyProvider> = match (&keys.file, &keys.aws_kms) {
        (Some(file), _) => Arc::new(KeyFile::open(file).map_err(|error| missing(error, file))?),
        (None, Some(config)) => Arc::new(kms(config).await?),
        (None, None) => match ServiceKeys::of(keys) {
            Some(service) => Arc::new(service),
            None => return Ok(None),
        },
    };
    Ok(Some(Source { provider, recovery }))
}

pub(crate) async fn kms(kms: &AwsKmsConfig) -> Result<AwsKms, KeyError> {
    let first =
        KmsRegion { region: kms.region.clone(), key_id: kms.key_id.clone(), endpoint: kms.endpoint.clone() };
    let others = kms.fallback.iter().map(|fallback| KmsRegion {
        region: fallback.region.clone(),
        key_id: fallback.key_id.clone().unwrap_or_else(|| kms.key_id.clone()),
        endpoint: fallback.endpoint.clone(),
    });
    let dedicated_keys = kms.generation_keys == GenerationKeys::Own;
    let options = AwsKmsOptions { dedicated_keys, ..AwsKmsOptions::default() };
    AwsKms::new(std::iter::once(first).chain(others).collect(), options).await
}

fn missing(error: KeyError, file: &std::path::Path) -> KeyError {
    if file.exists() {
        return error;
    }
    let path = file.display().to_string();
    let detail = format!(
        "the file does not exist. For a new node create it with `only1mcp keys init --file {path}`. A data directory that was \
         encrypted with it needs the original file: restore it from its copy"
    );
    KeyError::File { path, detail }
}

/// Returns the context of a generation's key in a key table, which belongs to a cluster and not to a node.
pub fn table_context(generation: u32) -> KeyContext {
    KeyContext {
        cluster: String::new(),
        node: String::new(),
        ring: [0; 16],
        id: generation,
        purpose: Purpose::Generation,
    }
}

/// Opens the key ring of `directory`. A directory without data gets a new one.
pub async fn open(
    directory: &DataDirectory,
    source: &Source,
    owner: &Owner,
    now_ms: u64,
) -> Result<Opened, RingError> {
    let (ring, keys) = match KeyRing::read(directory)? {
        Some(mut ring) => {
            let keys = ring.open_available(source.provider.as_ref()).await?;
            if ring.wrap_for_recovery(directory, &keys, source.recovery.as_deref())? {
                tracing::warn!(
                    code = "GENERATION_WAS_RECOVERABLE",
                    "anyone with the recovery key and a copy of the file `key-ring` from before this start can read personal data after its erasure: destroy those copies"
                );
            }
            (ring, keys)
        }
        None if directory.holds_data() => {
            let detail = "the data directory was created without encryption, or has lost its file `key-ring`. Restore that file \
                          from a backup; or, to encrypt a node, rejoin it with an empty directory; or set \
                          `keys: { plaintext: true }`";
            return Err(RingError::Damaged { detail: detail.to_owned() });
        }
        None => {
            let recovery = source.recovery.as_deref();
            KeyRing::create(directory, source.provider.as_ref(), owner, recovery, now_ms).await?
        }
    };
    let generations = keys.generations.clone();
    Ok(Opened { ring, encryptor: Arc::new(Encryptor::with_system_randomness(keys)?), generations })
}
