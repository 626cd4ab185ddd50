//! Every configurable bound of the gateway, with its default.

use std::time::Duration;

use only1mcp_cluster::{DEFAULT_SESSIONS_MAX, DEFAULT_SESSIONS_PER_PRINCIPAL_MAX, Supervisor};
use only1mcp_domain::limits;
use rustls::pki_types::CertificateDer;

/// The most pages that are fetched for one list.
pub const PAGES_MAX: usize = 1_000;

/// The most resources to which one session may subscribe at one upstream.
pub const SUBSCRIPTIONS_MAX: usize = 256;

/// The bounds and timeouts of one gateway. The defaults suit production.
#[derive(Clone, Debug)]
pub struct Config {
    pub body_bytes_max: usize,
    pub json_depth_max: usize,
    pub upstream_message_bytes_max: usize,
    /// The longest time in which a request's body must arrive.
    pub body_read_ms_max: u64,
    /// How long a finished answer waits for its admission to be committed before it is withheld.
    pub seal_ms_max: u64,
    /// How long a list waits for one upstream. Slower ones are reported as unavailable.
    pub list_ms_max: u64,
    /// The same for an upstream whose last list is known, or that was too slow last time.
    pub known_list_ms_max: u64,
    /// How long a list, and the instructions, wait for the start of a process that is the caller's only upstream.
    pub sole_start_ms_max: u64,
    /// How long the first session on a node waits for the instructions of an upstream; 0 connects to none for them.
    pub instructions_ms_max: u64,
    /// The longest time for connecting to an upstream over HTTP, including its initialization.
    pub connect_ms_max: u64,
    /// The same for an upstream that is a process. Launchers such as `npx` and `uvx` download the server first.
    pub process_start_ms_max: u64,
    /// How long a command that has never answered keeps running after its callers have given up.
    pub installation_ms_max: u64,
    /// How long a new connection waits for the upstream's listening stream. Some servers send no headers before the first
    /// event.
    pub listen_ms_max: u64,
    /// How long a request that is safe to repeat is retried, from the start of the upstream's outage.
    pub retry_ms_max: u64,
    /// The same for polling a task, resuming the stream of a call, and renewing a subscription.
    pub work_retry_ms_max: u64,
    /// How long a call waits at an upstream that has reached its concurrency limit.
    pub permit_wait_ms_max: u64,
    /// A call that its client cancels after this time without a sign of work counts as timed out in the upstream's health.
    pub hung_after_ms: u64,
    /// After this time a call that waits for a sessionless client's input may have to make room for newer ones.
    pub abandoned_after_ms: u64,
    /// The pause between two health checks of a replica.
    pub health_check_interval_ms: u64,
    pub health_check_ms_max: u64,
    /// Health checks end when an upstream was not used for this time.
    pub health_check_idle_ms: u64,
    /// After this time without use a session gives back its connections and processes. Its next request adopts it.
    pub session_idle_ms: u64,
    /// A client that has closed its stream, and sent nothing for this long, no longer needs its processes.
    pub client_gone_ms: u64,
    /// The memory for the copies from which sessions are adopted. Beyond it the largest are dropped.
    pub session_copies_bytes_max: usize,
    pub session_ms_max: u64,
    pub sessions_max: usize,
    pub sessions_per_principal_max: usize,
    /// Requests of one session in flight on one node.
    pub requests_per_session_max: usize,
    pub batch_messages_max: usize,
    pub list_page_items_max: usize,
    /// The most items of one kind that one upstream may list. A longer list is refused, and the refusal reported.
    pub list_items_max: usize,
    /// How long a list is cached if its upstream announces changes.
    pub list_ttl_ms: u64,
    /// The same if it does not announce them.
    pub list_ttl_unannounced_ms: u64,
    /// How long a shared listing connection stays open after its last session has ended or connected.
    pub listing_idle_ms: u64,
    /// The most listing connections without a session, for one upstream and tenant.
    pub idle_listings_max: usize,
    /// A list request replaces a listing connection of this age, so that an updated server is noticed.
    pub listing_age_ms_max: u64,
    /// How often a comment is sent on an idle event stream, or white space before a slow JSON response.
    pub keep_alive_ms: u64,
    /// A response that takes longer is begun, so that it can be kept alive.
    pub stream_after_ms: u64,
    /// The most unread events of one stream. Beyond this bound the stream is dropped.
    pub stream_unread_events_max: usize,
    pub stream_unread_bytes_max: usize,
    /// The most events that are kept for resumption after they were read.
    pub stream_kept_events_max: usize,
    pub stream_kept_bytes_max: usize,
    /// The most streams of finished calls that a session keeps for resumption.
    pub finished_streams_max: usize,
    /// The largest notification of a client that is forwarded to upstreams.
    pub notification_bytes_max: usize,
    /// The most notifications that are forwarded for one session in a second.
    pub notifications_per_second_max: u32,
    /// How long a client waits at most for upstreams to take its notification.
    pub notify_ms_max: u64,
    /// How long a cancellation waits for the node that runs the cancelled request.
    pub cancel_broadcast_ms_max: u64,
    pub reap_ms: u64,
    /// How long a child process may still run after its input was closed, and again after SIGTERM. Then it is killed.
    /// The official SDKs wait two or three seconds.
    pub child_exit_ms: u64,
    /// Certificate authorities trusted for upstreams over https, in addition to the system's.
    pub upstream_authorities: Vec<CertificateDer<'static>>,
    /// The same for external checkers.
    pub checker_authorities: Vec<CertificateDer<'static>>,
    pub collector: Option<Collector>,
    pub supervisor: Supervisor,
}

/// Where a span of each call is sent, by OTLP over HTTP.
#[derive(Clone, Debug)]
pub struct Collector {
    pub url: http::Uri,
    pub headers: http::HeaderMap,
}

impl Config {
    /// The longest time until a hung replica is out. Its last answer may excuse the first failed check.
    pub fn failover_ms_max(&self) -> u64 {
        self.health_check_interval_ms + 2 * self.health_check_ms_max
    }
}

impl Default for Config {
    fn default() -> Self {
        Self {
            body_bytes_max: limits::BODY_BYTES_MAX,
            json_depth_max: limits::JSON_DEPTH_MAX,
            upstream_message_bytes_max: limits::UPSTREAM_MESSAGE_BYTES_MAX,
            body_read_ms_max: 30_000,
            seal_ms_max: 10_000,
            list_ms_max: 5_000,
            known_list_ms_max: 250,
            sole_start_ms_max: 25_000,
            instructions_ms_max: 2_000,
            connect_ms_max: 10_000,
            process_start_ms_max: 120_000,
            installation_ms_max: 1_800_000,
            listen_ms_max: 500,
            retry_ms_max: 4_000,
            work_retry_ms_max: 60_000,
            permit_wait_ms_max: 2_000,
            hung_after_ms: 25_000,
            abandoned_after_ms: 60_000,
            health_check_interval_ms: 1_000,
            health_check_ms_max: 2_000,
            health_check_idle_ms: 10 * 60_000,
            session_idle_ms: 30 * 60_000,
            client_gone_ms: 60_000,
            session_copies_bytes_max: 64 << 20,
            session_ms_max: limits::MCP_SESSION_MS_MAX,
            sessions_max: DEFAULT_SESSIONS_MAX,
            sessions_per_principal_max: DEFAULT_SESSIONS_PER_PRINCIPAL_MAX,
            requests_per_session_max: 128,
            batch_messages_max: 64,
            list_page_items_max: limits::PAGE_ROWS_MAX,
            list_items_max: 10_000,
            list_ttl_ms: 60_000,
            list_ttl_unannounced_ms: 5_000,
            listing_idle_ms: 60_000,
            idle_listings_max: 4,
            listing_age_ms_max: 10 * 60_000,
            keep_alive_ms: 15_000,
            stream_after_ms: 10_000,
            stream_unread_events_max: 1_024,
            stream_unread_bytes_max: 2 * limits::UPSTREAM_MESSAGE_BYTES_MAX,
            stream_kept_events_max: 256,
            stream_kept_bytes_max: 1 << 20,
            finished_streams_max: 8,
            notification_bytes_max: limits::ROW_BYTES_MAX,
            notifications_per_second_max: 50,
            notify_ms_max: 2_000,
            cancel_broadcast_ms_max: 2_000,
            reap_ms: 5_000,
            child_exit_ms: 3_000,
            upstream_authorities: Vec::new(),
            checker_authorities: Vec::new(),
            collector: None,
            supervisor: Supervisor::default(),
        }
    }
}

#[inline]
pub fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}
