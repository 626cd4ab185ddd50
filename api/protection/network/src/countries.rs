//! Looks up countries in the operator's database, which is in MaxMind's format and is reloaded when its file changes.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use arc_swap::ArcSwap;
use maxminddb::{LookupResult, MaxMindDbError, PathElement, Reader, WithinOptions};
use only1mcp_tls::tls::RELOAD_EVERY_MS;
use parking_lot::Mutex;
use tokio::time::{Duration, sleep};

/// A database in which none of this many networks has a country is of another kind.
const NETWORKS_SAMPLED: usize = 1_000;

type Database = Reader<Vec<u8>>;
/// The modification time and size of the file.
type Stamp = Option<(SystemTime, u64)>;

/// Why a database cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum CountriesError {
    #[error("{} is not a readable MaxMind database: {problem}", path.display())]
    Unreadable { path: PathBuf, problem: MaxMindDbError },
    #[error("{} has no countries: use a Country or City database, not {kind}", path.display())]
    NoCountries { path: PathBuf, kind: String },
}

/// Where an address is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Country {
    /// An ISO 3166 code.
    Code([u8; 2]),
    /// The address is internal, or the database does not list it.
    Unlisted,
    /// The node cannot look it up, so every rule on countries applies. INVARIANT: P5
    Unknown,
}

impl Country {
    /// Returns what is known about an address without a database.
    pub(crate) fn without_database(ip: IpAddr) -> Self {
        let is_internal = match ip {
            IpAddr::V4(ip) => {
                // 100.64.0.0/10, which overlay networks and carriers use.
                let is_shared = matches!(ip.octets(), [100, 64..=127, _, _]);
                ip.is_loopback() || ip.is_private() || ip.is_link_local() || is_shared
            }
            IpAddr::V6(ip) => ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local(),
        };
        if is_internal { Self::Unlisted } else { Self::Unknown }
    }
}

/// The countries of IP addresses.
pub struct Countries {
    path: PathBuf,
    database: ArcSwap<Database>,
    last_read: Mutex<Stamp>,
}

fn stamp(path: &Path) -> Stamp {
    let metadata = std::fs::metadata(path).ok()?;
    Some((metadata.modified().ok()?, metadata.len()))
}

/// Returns where the network is used, or else where it is registered.
fn country(found: &LookupResult<'_, Vec<u8>>) -> Option<[u8; 2]> {
    ["country", "registered_country"].into_iter().find_map(|field| {
        let code: &str =
            found.decode_path(&[PathElement::Key(field), PathElement::Key("iso_code")]).ok()??;
        <[u8; 2]>::try_from(code.as_bytes()).ok()
    })
}

fn read(path: &Path) -> Result<Database, CountriesError> {
    let unreadable = |problem| CountriesError::Unreadable { path: path.to_owned(), problem };
    let database = Reader::open_readfile(path).map_err(unreadable)?;
    let networks = database.networks(WithinOptions::default()).map_err(unreadable)?;
    let has_countries = networks.take(NETWORKS_SAMPLED).flatten().any(|found| country(&found).is_some());
    if !has_countries {
        let kind = database.metadata().database_type.clone();
        return Err(CountriesError::NoCountries { path: path.to_owned(), kind });
    }
    Ok(database)
}

impl Countries {
    pub fn open(path: &Path) -> Result<Self, CountriesError> {
        let last_read = Mutex::new(stamp(path));
        Ok(Self { path: path.to_owned(), database: ArcSwap::from_pointee(read(path)?), last_read })
    }

    /// The lookup fails for an IPv6 address in a database of IPv4 alone.
    pub fn of(&self, ip: IpAddr) -> Country {
        let database = self.database.load();
        let Ok(found) = database.lookup(ip) else { return Country::without_database(ip) };
        country(&found).map_or(Country::Unlisted, Country::Code)
    }

    /// Reads the file if it has changed since the last attempt. After an error the previous database stays in use.
    pub fn reload(&self) -> Result<(), CountriesError> {
        let mut last_read = self.last_read.lock();
        let current = stamp(&self.path);
        if std::mem::replace(&mut *last_read, current) != current {
            self.database.store(Arc::new(read(&self.path)?));
        }
        Ok(())
    }

    /// Keeps reloading the file.
    pub async fn watch(self: Arc<Self>) {
        loop {
            sleep(Duration::from_millis(RELOAD_EVERY_MS)).await;
            let countries = Arc::clone(&self);
            if let Ok(Err(error)) = tokio::task::spawn_blocking(move || countries.reload()).await {
                tracing::warn!(code = "COUNTRY_DATABASE_INVALID", %error, "the previous country database stays in use");
            }
        }
    }
}
