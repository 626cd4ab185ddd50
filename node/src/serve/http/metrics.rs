//! `GET /metrics`: the counters of enforcement, gateway and consensus, in Prometheus' text format. Labels are bounded:
//! no principal ever becomes one. Needs an API key whose holder may read the operators' tenant.

mod admin_port;
mod backup;
mod by_name;
mod capacity;
mod derived;
mod directory;
mod history;
mod members;
mod network;
mod next_start;
mod not_checked;
mod process;
mod recordings;
mod sandbox;
mod secrets;

use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use axum::Router;
use axum::extract::{ConnectInfo, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use only1mcp_cluster::{CallFacts, CallerInfo, Identity};
use only1mcp_consensus::{Handle, Role};
use only1mcp_domain::decide::Action;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{NodeRole, Permission};
use only1mcp_domain::secret;
use only1mcp_enforcer::{BucketsSnapshot, Enforcer};
use only1mcp_gateway::{Gateway, LATENCY_BUCKETS_MS};
use only1mcp_node_protocols::encryption::rotate::Rotation;
use only1mcp_node_protocols::erasure::PersonalKeys;
use only1mcp_node_protocols::proofs::Checkpoints;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _, MetricEncoder};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::{Registry, Unit};

use crate::host::HostClock;
use crate::serve::http::readiness::{Readiness, clock_offset_ms};
use crate::serve::ports::backup::LastBackup;
use crate::serve::watch::capacity::LatestCapacity;
use crate::serve::watch::follow_directory::DirectoryStatus;

pub use admin_port::beside_administration;
pub use members::MetricsService;

/// The parts of the node that the metrics are read from.
#[derive(Clone)]
pub struct Sources {
    pub enforcer: Arc<Enforcer>,
    pub gateway: Gateway,
    pub handle: Handle,
    pub readiness: Readiness,
    pub personal: Arc<PersonalKeys>,
    pub runner: only1mcp_sinks::Runner,
    pub checkpoints: Arc<Checkpoints>,
    /// The data directory, for its free disk space.
    pub directory: PathBuf,
    pub followed: Arc<DirectoryStatus>,
    pub backup: Arc<LastBackup>,
    /// From this node's configuration; 0 without a schedule.
    pub backup_interval_minutes: u32,
    pub capacity: LatestCapacity,
    pub network: Arc<only1mcp_network::Guard>,
    pub secrets: Arc<only1mcp_secrets::Resolver>,
    pub recorder: Arc<only1mcp_recordings::Recorder>,
}

impl fmt::Debug for Sources {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sources").finish_non_exhaustive()
    }
}

#[derive(Clone)]
struct Exposition {
    sources: Sources,
    registry: Arc<Registry>,
}

impl Exposition {
    fn new(sources: Sources) -> Self {
        let mut registry = Registry::with_prefix("only1mcp");
        registry.register_collector(Box::new(sources.clone()));
        Self { sources, registry: Arc::new(registry) }
    }

    fn text(&self) -> Result<String, fmt::Error> {
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &self.registry)?;
        Ok(prometheus_text(&text))
    }

    fn answer(&self) -> Response {
        match self.text() {
            Ok(text) => {
                let kind = "text/plain; version=0.0.4; charset=utf-8";
                ([(header::CONTENT_TYPE, kind)], text).into_response()
            }
            Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        }
    }
}

pub fn router(sources: Sources) -> Router {
    Router::new().route("/metrics", get(scrape)).with_state(Exposition::new(sources))
}

async fn scrape(State(exposition): State<Exposition>, caller: Parts) -> Response {
    let source = caller.extensions.get::<ConnectInfo<SocketAddr>>().map(|info| info.0.ip().to_canonical());
    if let Err(refusal) = authorize(&exposition.sources.enforcer, &caller.headers, source) {
        return refusal.into_response();
    }
    exposition.answer()
}

/// Converts the library's OpenMetrics text to Prometheus' own format, which every scraper and linter reads. There a
/// counter's description has the same name as its samples, and there is neither a unit nor an end line.
fn prometheus_text(open_metrics: &str) -> String {
    let counters: std::collections::BTreeSet<&str> = open_metrics
        .lines()
        .filter_map(|line| line.strip_prefix("# TYPE ")?.strip_suffix(" counter"))
        .collect();
    let mut text = String::with_capacity(open_metrics.len());
    for line in open_metrics.lines().filter(|line| !line.starts_with("# UNIT ") && *line != "# EOF") {
        let mut words = line.splitn(4, ' ');
        match (words.next(), words.next(), words.next(), words.next()) {
            (Some("#"), Some(about), Some(name), Some(rest)) if counters.contains(name) => {
                text.push_str(&format!("# {about} {name}_total {rest}\n"));
            }
            _ => {
                text.push_str(line);
                text.push('\n');
            }
        }
    }
    text
}

fn authorize(
    enforcer: &Enforcer,
    headers: &HeaderMap,
    source: Option<IpAddr>,
) -> Result<(), (StatusCode, &'static str)> {
    let bearer = headers.get(header::AUTHORIZATION).and_then(|value| secret::bearer(value.to_str().ok()?));
    let unauthenticated = (StatusCode::UNAUTHORIZED, "an API key is needed: Authorization: Bearer …\n");
    let (tenant, principal, key) =
        bearer.and_then(|key| enforcer.authenticate(key, source).ok()).ok_or(unauthenticated)?;
    let caller = CallerInfo {
        tenant: TenantId::system(),
        ..CallerInfo::new(Identity::of_key(tenant, principal, key))
    };
    if enforcer.decide(&CallFacts::of(&caller), Action::Administer(&Permission::GlobalRead)).is_allow() {
        Ok(())
    } else {
        Err((StatusCode::FORBIDDEN, "GlobalRead in the tenant `system` is needed\n"))
    }
}

/// Writes metrics to the encoder.
struct Writer<'a> {
    encoder: DescriptorEncoder<'a>,
}

impl Writer<'_> {
    fn family(
        &mut self,
        name: &str,
        help: &str,
        unit: Option<&Unit>,
        kind: MetricType,
        write: impl FnOnce(MetricEncoder<'_>) -> fmt::Result,
    ) -> fmt::Result {
        write(self.encoder.encode_descriptor(name, help, unit, kind)?)
    }

    fn counter(&mut self, name: &str, help: &str, value: u64) -> fmt::Result {
        self.family(name, help, None, MetricType::Counter, |encoder| ConstCounter::new(value).encode(encoder))
    }

    fn counters<'l>(
        &mut self,
        name: &str,
        help: &str,
        label: &str,
        values: impl Iterator<Item = (&'l str, u64)>,
    ) -> fmt::Result {
        self.family(name, help, None, MetricType::Counter, |mut encoder| {
            for (value, count) in values {
                let labels = [(label, value)];
                ConstCounter::new(count).encode(encoder.encode_family(&labels)?)?;
            }
            Ok(())
        })
    }

    fn gauge(&mut self, name: &str, help: &str, unit: Option<&Unit>, value: f64) -> fmt::Result {
        self.family(name, help, unit, MetricType::Gauge, |encoder| ConstGauge::new(value).encode(encoder))
    }

    /// Writes a histogram. `scale` is the number of the snapshot's units in one unit of the metric.
    fn histogram(
        &mut self,
        name: &str,
        help: &str,
        unit: Option<&Unit>,
        scale: f64,
        buckets: &BucketsSnapshot,
    ) -> fmt::Result {
        let mut scaled: Vec<(f64, u64)> =
            buckets.counts.iter().map(|(upper, count)| (to_f64(*upper) / scale, *count)).collect();
        scaled.push((f64::INFINITY, buckets.above));
        let count = buckets.counts.iter().map(|(_, count)| count).sum::<u64>() + buckets.above;
        self.family(name, help, unit, MetricType::Histogram, |mut encoder| {
            encoder.encode_histogram::<[(&str, &str); 0]>(to_f64(buckets.sum) / scale, count, &scaled, None)
        })
    }
}

#[expect(clippy::cast_precision_loss, reason = "counters beyond 2^53 lose their last digits in a display")]
fn to_f64(value: u64) -> f64 {
    value as f64
}

fn count_to_f64(count: usize) -> f64 {
    to_f64(u64::try_from(count).unwrap_or(u64::MAX))
}

impl Collector for Sources {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut writer = Writer { encoder };
        self.decisions(&mut writer)?;
        self.calls(&mut writer)?;
        self.by_name(&mut writer)?;
        backup::write(self, &mut writer)?;
        self.webhooks(&mut writer)?;
        self.sinks(&mut writer)?;
        process::write(self.handle.background().supervisor(), &mut writer)?;
        secrets::write(&self.secrets, &mut writer)?;
        derived::write(&self.handle.derived().status(), &mut writer)?;
        recordings::write(&self.recorder, &mut writer)?;
        self.certificates(&mut writer)?;
        self.next_start(&mut writer)?;
        capacity::write(&self.capacity.get(), &mut writer)?;
        network::write(&self.network.status(), &mut writer)?;
        sandbox::write(&self.handle.state(), &mut writer)?;
        directory::write(&self.followed, self.handle.status().role == Role::Leader, &mut writer)?;
        // Only an encrypted data directory has keys.
        if let Some(rotation) = self.personal.rotation() {
            keys(&rotation, &mut writer)?;
        }
        let locked = self.personal.tenants_locked();
        let help = "Tenants of this region whose calls are refused because the node does not have their key";
        writer.gauge("tenant_keys_locked", help, None, count_to_f64(locked))?;
        self.raft(&mut writer)
    }
}

/// Writes the ages of keys, never their names.
fn keys(rotation: &Rotation, writer: &mut Writer<'_>) -> fmt::Result {
    let (made_ms, now_ms) = (rotation.counters().made_ms(), HostClock.now_ms());
    let age_s = |ms: u64| to_f64(now_ms.saturating_sub(ms)) / 1e3;
    writer.gauge(
        "data_keys",
        "Data keys of this node, including those that only decrypt",
        None,
        count_to_f64(made_ms.len()),
    )?;
    let sealing = made_ms.get(&rotation.sealing_key()).copied().unwrap_or(now_ms);
    let help = "Age of the data key that encrypts new data";
    writer.gauge("data_key_age", help, Some(&Unit::Seconds), age_s(sealing))?;
    let oldest = made_ms.values().copied().min().unwrap_or(now_ms);
    let help = "Age of the oldest data key that stored data may still use";
    writer.gauge("data_key_oldest_age", help, Some(&Unit::Seconds), age_s(oldest))?;
    let counters = rotation.counters();
    let count = |of: &AtomicU64| of.load(Ordering::Relaxed);
    writer.counter("data_keys_made", "New data keys since the start", count(&counters.rotated))?;
    writer.counter("keys_rewrapped", "Times all keys were rewrapped", count(&counters.rewrapped))?;
    writer.counter(
        "keys_not_renewed",
        "Failed attempts to create or renew a key",
        count(&counters.failed),
    )?;
    let resealing = rotation.progress().status();
    writer.counter(
        "data_keys_dropped",
        "Data keys dropped because no stored data used them",
        resealing.dropped,
    )?;
    writer.counter("resealed_bytes", "Bytes re-encrypted under a newer data key", resealing.bytes)?;
    writer.counter(
        "reseal_rounds",
        "Completed rounds of re-encrypting stored data under the current data key",
        resealing.rounds,
    )?;
    let help = "1 while data under older data keys is being re-encrypted";
    writer.gauge("reseal_under_way", help, None, to_f64(u64::from(resealing.under_way)))
}

impl Sources {
    fn decisions(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let metrics = self.enforcer.metrics().snapshot();
        let denied: u64 = metrics.denied.values().sum();
        let outcomes = [("allow", metrics.allowed), ("deny", denied)];
        writer.counters("decisions", "Decisions on calls", "outcome", outcomes.into_iter())?;
        let reasons = metrics.denied.iter().map(|(reason, count)| (reason.code(), *count));
        writer.counters("denials", "Refusals by reason", "reason", reasons)?;
        writer.counter("unauthenticated", "Requests without valid credentials", metrics.unauthenticated)?;
        writer.counter(
            "revoked_in_flight",
            "Calls whose authority was withdrawn while they ran",
            metrics.revoked_in_flight,
        )?;
        let help = "Inconsistencies found in the budget ledger; each is a bug";
        writer.counter("ledger_broken", help, metrics.ledger_broken)?;
        let records = &metrics.batch_records;
        writer.histogram("batch_records", "Records in one activity batch", None, 1.0, records)?;
        let help = "Time from an admission until it is applied on this node";
        writer.histogram("commit", help, Some(&Unit::Seconds), 1e6, &metrics.commit_us)
    }

    fn calls(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let metrics = self.gateway.metrics();
        writer.counters("calls", "Admitted calls by outcome", "outcome", metrics.calls.iter().copied())?;
        let mut counts = LATENCY_BUCKETS_MS.iter().copied().zip(metrics.latency_buckets.iter().copied());
        let latency = BucketsSnapshot {
            counts: counts.by_ref().map(|(upper, count)| (upper * 1_000, count)).collect(),
            above: metrics.latency_buckets.get(LATENCY_BUCKETS_MS.len()).copied().unwrap_or(0),
            sum: metrics.latency_sum_us,
        };
        writer.histogram("call", "Duration of admitted calls", Some(&Unit::Seconds), 1e6, &latency)?;
        writer.counter("forwarded", "Requests forwarded to a session's home node", metrics.forwarded)?;
        writer.counter("sessions_opened", "MCP sessions opened", metrics.sessions_opened)?;
        writer.gauge(
            "sessions_open",
            "MCP sessions with state on this node",
            None,
            to_f64(metrics.sessions_open),
        )?;
        writer.gauge("streams_open", "Event streams being read", None, to_f64(metrics.streams_open))?;
        writer.gauge("requests_in_flight", "Requests in flight", None, to_f64(metrics.requests_in_flight))
    }

    fn sinks(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let metrics = self.runner.sink_metrics();
        writer.counter("sink_deliveries", "Events and notices accepted by sinks", metrics.delivered)?;
        writer.counter("sink_failures", "Attempts to deliver to sinks that failed", metrics.failed)?;
        writer.gauge("sinks", "Sinks this node delivers to", None, to_f64(metrics.held))?;
        writer.gauge(
            "sinks_failing",
            "Sinks whose last delivery attempt failed",
            None,
            to_f64(metrics.failing),
        )?;
        writer.gauge("sink_lag", "Audit events since the oldest one that is due", None, to_f64(metrics.lag))
    }

    fn webhooks(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let metrics = self.runner.metrics();
        writer.counter("webhook_deliveries", "Events accepted by webhooks", metrics.delivered)?;
        writer.counter("webhook_failures", "Requests to webhooks that failed", metrics.failed)?;
        writer.gauge("webhooks", "Webhooks this node delivers to", None, to_f64(metrics.held))?;
        let failing = "Webhooks this node delivers to whose last request failed";
        writer.gauge("webhooks_failing", failing, None, to_f64(metrics.failing))?;
        let lag = "Audit events since the oldest one that this node is still to deliver";
        writer.gauge("webhook_lag", lag, None, to_f64(metrics.lag))
    }

    fn certificates(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let help = "Time until a port's certificate or CA expires; negative once expired";
        writer.family("certificate_left", help, Some(&Unit::Seconds), MetricType::Gauge, |mut encoder| {
            for ending in self.readiness.certificates().expiries() {
                let labels = [("port", ending.port), ("kind", ending.kind)];
                ConstGauge::new(ending.left_ms / 1_000).encode(encoder.encode_family(&labels)?)?;
            }
            Ok(())
        })
    }

    fn disk(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let scrubbed = self.handle.scrubbed();
        writer.counter("scrub_rounds", "Completed scrubs of the data directory", scrubbed.rounds)?;
        writer.counter("scrub_bytes", "Bytes read by the scrubber", scrubbed.bytes)?;
        writer.counter("scrub_faults", "Corruptions found by the scrubber", scrubbed.faults)?;
        let agreed = "Last index at which a majority of voters had the same state as this node";
        writer.gauge("state_agreed_index", agreed, None, to_f64(self.handle.agreed_index()))
    }

    fn raft(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let status = self.handle.status();
        let state = self.handle.state();
        let voters = || state.nodes.values().filter(|node| node.value.role == NodeRole::Voter);
        writer.gauge("raft_voters", "Members that vote", None, count_to_f64(voters().count()))?;
        let votes = voters().any(|node| node.value.id == self.handle.node());
        writer.gauge("raft_voter", "1 on a voter", None, f64::from(votes))?;
        writer.gauge("raft_term", "Current Raft term", None, to_f64(status.term))?;
        writer.gauge(
            "raft_leader",
            "1 on the leader",
            None,
            to_f64(u64::from(status.role == Role::Leader)),
        )?;
        writer.gauge(
            "raft_last_log_index",
            "Last index of this node's log",
            None,
            to_f64(status.last_log),
        )?;
        writer.gauge("raft_committed_index", "Last index known committed", None, to_f64(status.committed))?;
        writer.gauge("raft_applied_index", "Last index applied here", None, to_f64(status.applied))?;
        writer.gauge("audit_index", "Last index of the audit chain", None, to_f64(state.chain.index.0))?;
        self.disk(writer)?;
        let (segments, lacking) = self.handle.audit_segments();
        writer.gauge("audit_segments", "Closed segments of the audit chain", None, count_to_f64(segments))?;
        writer.gauge(
            "audit_segments_lacking",
            "Closed segments that this node still has to fetch",
            None,
            count_to_f64(lacking),
        )?;
        self.history(writer)?;
        let help = "Members that stopped because the cluster overwrote their committed entries";
        let overwritten = count_to_f64(self.handle.overwritten_members().len());
        writer.gauge("raft_overwritten_members", help, None, overwritten)?;
        writer.gauge(
            "audit_segments_unindexed",
            "Closed segments whose index this node still has to check or build",
            None,
            count_to_f64(self.handle.audit_segments_unindexed()),
        )?;
        let dropped = "Payloads of audit events dropped on this node since it started";
        writer.counter("audit_payloads_dropped", dropped, self.handle.payloads_dropped())?;
        let age = "Age of the oldest audit event that no signed checkpoint covers; 0 where all are covered";
        let age_s = self.checkpoints.age().as_secs_f64();
        writer.gauge("audit_checkpoint_age", age, Some(&Unit::Seconds), age_s)?;
        writer.gauge(
            "policy_revision",
            "Revision that decisions are made on",
            None,
            to_f64(state.policy_revision.0),
        )?;
        let age = self.enforcer.freshness().age().map_or(f64::INFINITY, |age| age.as_secs_f64());
        writer.gauge(
            "freshness",
            "Age of the state that decisions are made on",
            Some(&Unit::Seconds),
            age,
        )?;
        let offset = clock_offset_ms(&self.enforcer);
        #[expect(
            clippy::cast_precision_loss,
            reason = "an offset of 2^53 ms is not looked at digit by digit"
        )]
        let offset_s = offset as f64 / 1e3;
        writer.gauge("clock_offset", "This host's clock minus log time", Some(&Unit::Seconds), offset_s)?;
        let unconfirmed_s = to_f64(self.handle.state().clock.unconfirmed_ms) / 1e3;
        let help = "How far the horizon of irreversible actions is behind log time";
        writer.gauge("clock_unconfirmed", help, Some(&Unit::Seconds), unconfirmed_s)?;
        if let Ok(free) = only1mcp_storage::free_bytes(&self.directory) {
            let help = "Space left on the file system of the data directory";
            writer.gauge("disk_free", help, Some(&Unit::Bytes), to_f64(free))?;
        }
        if let Ok(inodes) = only1mcp_storage::inodes(&self.directory) {
            let help = "Inodes left on the file system of the data directory";
            let free = inodes.map_or(f64::INFINITY, |(_, free)| to_f64(free));
            writer.gauge("disk_free_inodes", help, None, free)?;
        }
        let stalled = u64::from(self.handle.disk_stall().is_some());
        writer.gauge("disk_stalled", "1 while disk writes do not complete in time", None, to_f64(stalled))?;
        let low = u64::from(self.enforcer.is_disk_low());
        writer.gauge("disk_low", "1 while calls are refused because disk space is low", None, to_f64(low))?;
        let ready = u64::from(self.readiness.why_not().is_none());
        writer.gauge("ready", "1 while the node accepts requests", None, to_f64(ready))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_are_described_under_the_name_of_their_samples() {
        let open = "# HELP a_calls Calls.\n# TYPE a_calls counter\na_calls_total{x=\"# y\"} 1\n\
                    # HELP b_seconds Age of it.\n# TYPE b_seconds gauge\n# UNIT b_seconds seconds\nb_seconds 0.5\n# EOF\n";
        let text = "# HELP a_calls_total Calls.\n# TYPE a_calls_total counter\na_calls_total{x=\"# y\"} 1\n\
                    # HELP b_seconds Age of it.\n# TYPE b_seconds gauge\nb_seconds 0.5\n";
        assert_eq!(prometheus_text(open), text);
    }
}
