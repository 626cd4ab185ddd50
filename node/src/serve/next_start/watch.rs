//! Checks periodically, and on SIGHUP, whether this node could start again.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_node_protocols::phase::Phase;
use only1mcp_storage::DataDirectory;
use tokio::task::spawn_blocking;
use tokio::time::{Duration, Instant, timeout};

use super::changes::Fingerprint;
use crate::config::NodeConfig;
use crate::serve::check::running;
use crate::serve::http::readiness::Readiness;
use crate::serve::signals::Hangups;
use crate::telemetry;

const INTERVAL: Duration = Duration::from_secs(5);
/// The interval of the checks that read the Raft log and the journal, or call a key service.
const FULL_INTERVAL: Duration = Duration::from_secs(60);
/// A large log is read less often, so that reading takes about 1 % of the time.
const PAUSE_PER_READ: u32 = 100;
const FULL_INTERVAL_MAX: Duration = Duration::from_secs(600);

type Problems = BTreeMap<&'static str, String>;

pub struct Watch {
    config: NodeConfig,
    /// False for a pipe, which can be read only once.
    has_file: bool,
    at_startup: Fingerprint,
    directory: Arc<DataDirectory>,
    readiness: Readiness,
}

fn record(problems: &mut Problems, check: &'static str, result: anyhow::Result<()>) {
    match result {
        Ok(()) => problems.remove(check),
        Err(error) => problems.insert(check, format!("{error:#}")),
    };
}

impl Watch {
    pub fn new(config: &NodeConfig, directory: Arc<DataDirectory>, readiness: Readiness) -> Arc<Self> {
        let (mut config, has_file) = (config.clone(), config.file.is_file());
        // The command line's overrides are no change of the file.
        if has_file && let Ok(in_file) = NodeConfig::read(&config.file) {
            (config.region, config.zone) = (in_file.region, in_file.zone);
        }
        Arc::new(Self { at_startup: Fingerprint::of(&config), config, has_file, directory, readiness })
    }

    /// Runs until the node stops.
    pub async fn run(self: Arc<Self>) {
        let (status, mut hangups) = (self.readiness.next_start(), Hangups::listen());
        let (mut full_at, mut costly) = (Instant::now() + FULL_INTERVAL, Problems::new());
        status.repair(self.directory.clone()).await;
        loop {
            let is_hangup = timeout(INTERVAL, hangups.next()).await.is_ok();
            status.repair(self.directory.clone()).await;
            let is_serving = self.readiness.phase() == Phase::Serving;
            let this = self.clone();
            let Ok(read) = spawn_blocking(move || this.read()).await else { continue };
            if is_hangup {
                self.reload(read.as_ref().map(|(next, _)| &**next)).await;
            }
            if !is_serving {
                continue;
            }
            let (next, mut problems) = match read {
                Ok(read) => read,
                Err(error) => {
                    status.set_blocked(Problems::from([("configuration", format!("{error:#}"))]));
                    continue;
                }
            };
            let is_full = is_hangup || Instant::now() >= full_at;
            // Tried twice, because a key can be replaced between the reads of the ring and of its source.
            if is_full || !next.keys.uses_service() {
                let mut opened = running::keys(&next).await;
                if opened.is_err() {
                    opened = running::keys(&next).await;
                }
                if next.keys.uses_service() && !matches!(opened, Ok(true)) {
                    status.lock().personal.upgrade().inspect(|personal| personal.suspect_lost_keys());
                }
                record(&mut costly, "keys", opened.map(drop));
                record(&mut costly, "keys.tenants", self.tenant_keys(&next).await);
            }
            let began = Instant::now();
            if is_full && let Ok(checked) = spawn_blocking(move || running::records(&next)).await {
                record(&mut costly, "records", checked);
                let pause = began.elapsed().saturating_mul(PAUSE_PER_READ);
                full_at = Instant::now() + pause.clamp(FULL_INTERVAL, FULL_INTERVAL_MAX);
            }
            problems.extend(costly.clone());
            status.set_blocked(problems);
        }
    }

    /// Takes a request for each tenant, so it checks only after the section `keys:` has changed.
    async fn tenant_keys(&self, next: &NodeConfig) -> anyhow::Result<()> {
        let status = self.readiness.next_start();
        let has_changed = status.lock().pending.iter().any(|field| field.starts_with("keys."));
        let personal = status.lock().personal.upgrade();
        match personal {
            Some(personal) if has_changed => personal.check_tenant_keys(&next.keys).await,
            _ => Ok(()),
        }
    }

    /// Reads the configuration, stores which changes are pending, and makes the cheap checks.
    fn read(&self) -> anyhow::Result<(Box<NodeConfig>, Problems)> {
        let next = if self.has_file { NodeConfig::load(&self.config.file)? } else { self.config.clone() };
        let (status, fingerprint) = (self.readiness.next_start(), Fingerprint::of(&next));
        status.lock().pending = self.at_startup.pending(&fingerprint);
        let personal = status.lock().personal.upgrade();
        let tenant_keys =
            Vec::from_iter(personal.into_iter().flat_map(|keys| keys.tenant_wraps().into_keys()));
        let mut report = running::local(&self.config, &next, &tenant_keys);
        report.add_if_wrong("cluster.secret_file", self.at_startup.check_join_secret(&fingerprint));
        let failed =
            report.results().iter().filter_map(|(check, result)| Some((*check, result.clone().err()?)));
        Ok((Box::new(next), failed.collect()))
    }

    async fn reload(&self, next: Result<&NodeConfig, &anyhow::Error>) {
        let mut problems = self.readiness.certificates().reload().await;
        match next {
            Ok(next) => {
                problems.extend(telemetry::reload_filter(&next.log).err().map(|error| error.to_string()))
            }
            Err(error) => problems.push(format!("{error:#}")),
        }
        for problem in &problems {
            tracing::error!(code = "RELOAD_FAILED", %problem, "SIGHUP: the previous setting stays in use");
        }
        let fields = Vec::from_iter(self.readiness.next_start().lock().pending.clone()).join(", ");
        if !fields.is_empty() {
            tracing::warn!(
                code = "RESTART_NEEDED",
                fields,
                "SIGHUP: these changes take effect at the next start"
            );
        }
        if problems.is_empty() {
            tracing::info!(code = "RELOADED", "SIGHUP: reloaded the certificates and log.filter");
        }
    }
}
