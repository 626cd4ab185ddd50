//! The operator's settings, which apply to every outbound connection of the process.

use std::path::Path;
use std::sync::{Arc, LazyLock, OnceLock};

use crate::pattern::Pattern;
use crate::proxy::{Proxy, Routes};
use crate::reload::Reloaded;
use crate::tls::Roots;
use crate::{ClientIdentity, HostConfig, OutboundConfig, Pin, Requester, SettingsError, parse_certificates};

static INSTALLED: OnceLock<Arc<Settings>> = OnceLock::new();
static FROM_ENVIRONMENT: LazyLock<Arc<Settings>> =
    LazyLock::new(|| Arc::new(Settings::from_variables(variable)));

#[derive(Default)]
pub struct Settings {
    pub(crate) routes: Routes,
    pub(crate) roots: Option<Reloaded<Roots>>,
    pub(crate) hosts: Vec<HostSettings>,
}

pub(crate) struct HostSettings {
    pub(crate) pattern: Pattern,
    pub(crate) roots: Option<Reloaded<Roots>>,
    pub(crate) pins: Vec<Pin>,
    identity: Option<Reloaded<ClientIdentity>>,
    tenants: Vec<String>,
}

impl Settings {
    /// Returns the installed settings, or else those of the environment.
    pub fn current() -> Arc<Self> {
        Self::global().clone()
    }

    pub(crate) fn global() -> &'static Arc<Self> {
        INSTALLED.get().unwrap_or_else(|| &FROM_ENVIRONMENT)
    }

    /// Makes these the settings of the process. Only the first call has an effect.
    pub fn install(self) {
        INSTALLED.get_or_init(|| Arc::new(self));
    }

    pub fn from_variables(get: impl Fn(&str) -> Option<String>) -> Self {
        Self { routes: Routes::from_variables(&get), ..Self::default() }
    }

    /// Reads the files that `config` names. Errors: they begin with the field, within the section.
    pub fn from_config(config: &OutboundConfig) -> Result<Self, SettingsError> {
        let routes = match &config.proxy {
            Some(proxy) => {
                Routes::from_config(proxy).map_err(|error| SettingsError(format!("proxy.{error}")))?
            }
            None => Routes::from_variables(&variable),
        };
        let hosts = config.hosts.iter().enumerate().map(|(at, host)| {
            HostSettings::from_config(host).map_err(|error| SettingsError(format!("hosts[{at}].{error}")))
        });
        Ok(Self { routes, roots: roots(config.ca.as_deref())?, hosts: hosts.collect::<Result<_, _>>()? })
    }

    /// Sends every TCP connection through one proxy, without exceptions.
    pub fn with_tunnel(url: &str) -> Result<Self, SettingsError> {
        let routes = Routes { includes_localhost: true, ..Routes::through(Proxy::parse(url)?) };
        Ok(Self { routes, ..Self::default() }.for_all_protocols())
    }

    /// Uses the proxy of HTTPS for protocols other than HTTP too.
    pub fn for_all_protocols(mut self) -> Self {
        self.routes.all_protocols = true;
        self
    }

    /// Logs the proxies in use, and the variables that cannot be used.
    pub fn log(&self) {
        let mut urls: Vec<_> = self.routes.proxies().map(|proxy| proxy.url(false)).collect();
        urls.dedup();
        for proxy in urls {
            tracing::info!(%proxy, "outbound connections use a proxy");
        }
        for problem in self.routes.problems() {
            tracing::warn!(%problem, "a proxy variable cannot be used: correct it, or set outbound.proxy");
        }
    }
}

impl std::fmt::Debug for Settings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Settings").finish_non_exhaustive()
    }
}

impl HostSettings {
    fn from_config(config: &HostConfig) -> Result<Self, SettingsError> {
        let pattern =
            Pattern::parse(&config.host).ok_or("host: write HOST, HOST:PORT, *.DOMAIN or a CIDR range")?;
        if config.ca.is_some() && !config.pins.is_empty() {
            return Err("pins: they replace the check by a CA, so give either pins or ca".into());
        }
        let identity = match (&config.cert, &config.key) {
            (Some(cert), Some(key)) => {
                let files = Reloaded::open(&[cert, key], |pem| ClientIdentity::from_pem(pem, pem));
                Some(files.map_err(|error| error.at("cert"))?)
            }
            (None, None) if config.tenants.is_empty() => None,
            _ => return Err("cert: a client certificate needs both cert and key".into()),
        };
        let (roots, pins) = (roots(config.ca.as_deref())?, Pin::parse_all(&config.pins)?);
        Ok(Self { pattern, roots, pins, identity, tenants: config.tenants.clone() })
    }

    /// Returns the operator's client certificate, if `requester` may use it. INVARIANT: P7
    pub(crate) fn identity_for(&self, requester: &Requester) -> Option<Arc<ClientIdentity>> {
        let is_listed = |tenant: &str| self.tenants.iter().any(|listed| listed == tenant);
        let is_allowed = match requester {
            Requester::Operator => true,
            Requester::Tenant(tenant) => is_listed(tenant) || is_listed("*"),
            Requester::AnyTenant => is_listed("*"),
        };
        self.identity.as_ref().filter(|_| is_allowed).map(Reloaded::get)
    }
}

fn roots(path: Option<&Path>) -> Result<Option<Reloaded<Roots>>, SettingsError> {
    let open = |path| Reloaded::open(&[path], |pem| parse_certificates(pem).map(Roots::new));
    path.map(open).transpose().map_err(|error| error.at("ca"))
}

pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var_os(name).map(|value| value.to_string_lossy().into_owned())
}
