//! Reads a period of one tenant's audit trail, newest event first, at a pace that leaves the node to its calls.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::audit::{AuditEvent, ChainedEvent, EventKind, Expired, RetentionClass};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::state::State;
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_proto::admin as pb;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};

use super::shared::off_thread;
use crate::audit::read_record::record_read;
use crate::audit::scan_matching;
use crate::audit_event::read_event;
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::{LongRead, ResponseSender, ResponseStream};
use crate::ports::View;

/// After each step the reading rests this many times as long as the step took: it uses a quarter of one core.
const REST_FACTOR: u32 = 3;
const REST_MAX: Duration = Duration::from_secs(1);
const PROGRESS_EVERY: Duration = Duration::from_secs(2);
/// How long the leader waits for followers to say how they are.
const FOLLOWERS_WITHIN: Duration = Duration::from_secs(1);
/// Messages that are buffered until the caller takes them.
const BUFFERED: usize = 64;

/// Processes the admissions and refusals of a scan. It must ignore other events, of which it gets only some.
pub(super) trait EventConsumer: Send + 'static {
    type Message: Send + 'static;

    fn reader(reader: pb::TrailReader) -> Self::Message;

    fn progress(progress: pb::TrailProgress) -> Self::Message;

    fn event(&mut self, index: u64, event: &AuditEvent, out: &mut Vec<Self::Message>);

    /// Called before `end` if the scan ran out of time. It has not read the events before `reached_ms`.
    fn stopped(&mut self, _reached_ms: u64) {}

    fn end(self, unreadable_events: u64) -> Self::Message;
}

/// A reading that the caller is authorized for.
pub(super) struct AuditScan {
    pub(super) core: Arc<Core>,
    pub(super) call: AdminCall,
    pub(super) view: View,
    pub(super) tenant: TenantId,
    /// How long the scan may take; `None`: until the start of the period.
    pub(super) duration_max: Option<Duration>,
    period: pb::TrailPeriod,
    /// The authority that the caller needs in addition to that of the method.
    also: RequiredAuthority,
    reader: pb::TrailReader,
}

impl AuditScan {
    pub(super) async fn open(
        core: Arc<Core>,
        call: AdminCall,
        period: Option<pb::TrailPeriod>,
        also: RequiredAuthority,
    ) -> Result<Self, AdminError> {
        let period = period.unwrap_or_default();
        let tenant = call.tenant(&period.tenant)?;
        let view = core.view(&call, None).await?;
        let mut scan = Self {
            core,
            call,
            view,
            tenant,
            duration_max: None,
            period,
            also,
            reader: pb::TrailReader::default(),
        };
        scan.authorize(&scan.view)?;
        if scan.period.to_ms != 0 && scan.period.to_ms <= scan.period.from_ms {
            return Err(AdminError::invalid("period.to_ms", "is not after from_ms"));
        }
        scan.reader = scan.find_reader().await;
        Ok(scan)
    }

    fn authorize(&self, view: &View) -> Result<(), AdminError> {
        self.core.authorize(&self.call, view, &self.tenant)?;
        self.core.authorize_need(&self.call, view, &self.tenant, &self.also)
    }

    async fn find_reader(&self) -> pb::TrailReader {
        let (cluster, state) = (&self.core.ports.cluster, &self.view.state);
        let status = cluster.status(self.call.deadline.min(Instant::now() + FOLLOWERS_WITHIN)).await;
        let is_leader = status.leader == Some(cluster.node());
        let mut others = status.members;
        others.retain(|other| other.node != cluster.node() && other.reachable == Some(true));
        others.sort_by_key(|other| other.lag_entries.unwrap_or(u64::MAX));
        // Only nodes of its region can open the addresses of a tenant whose data stays there.
        let tenant = state.tenants.get(&self.tenant).map(|tenant| &tenant.value);
        let region = tenant.filter(|tenant| tenant.key.is_some()).map_or("", |tenant| &tenant.data_region);
        let followers = others
            .iter()
            .filter(|_| is_leader && self.period.spare_leader)
            .filter_map(|other| state.nodes.get(&other.node).map(|node| &node.value))
            .filter(|node| !node.admin_address.is_empty() && (region.is_empty() || node.region == region))
            .map(|node| pb::trail_reader::Follower {
                name: node.name.clone(),
                admin_address: node.admin_address.clone(),
            });
        pb::TrailReader {
            read: self.core.read_info(&self.view),
            name: state.nodes.get(&cluster.node()).map(|node| node.value.name.clone()).unwrap_or_default(),
            is_leader,
            followers: followers.collect(),
        }
    }

    /// Returns the whole answer if it only names followers.
    pub(super) fn left_to_followers<R: EventConsumer>(&self) -> Option<ResponseStream<R::Message>> {
        (!self.reader.followers.is_empty()).then(|| {
            let (sender, parts) = mpsc::channel(1);
            // The channel is new, so it has capacity.
            let _ = sender.try_send(Ok(R::reader(self.reader.clone())));
            parts
        })
    }

    /// Records the read in the audit trail, and starts it. It stops when the caller disconnects or loses its authority.
    pub(super) fn start<R: EventConsumer>(
        self,
        read: LongRead,
        purpose: &str,
        reading: R,
    ) -> Result<ResponseStream<R::Message>, AdminError> {
        let pb::TrailPeriod { from_ms, to_ms, .. } = self.period;
        let until = if to_ms == 0 { String::new() } else { format!(" to_ms={to_ms}") };
        let asked = format!("{purpose} from_ms={from_ms}{until}");
        record_read(&self.core, &self.call, AuditReadKind::Query, (self.tenant.clone(), false), asked, 0)?;
        Ok(read.stream(BUFFERED, |outlet| async move { self.run(reading, &outlet).await }))
    }

    async fn run<R: EventConsumer>(
        &self,
        mut reading: R,
        outlet: &ResponseSender<R::Message>,
    ) -> Result<(), AdminError> {
        outlet.send(R::reader(self.reader.clone())).await?;
        let mut place = ScanPosition {
            tenant: self.tenant.clone(),
            from_ms: self.period.from_ms,
            to_ms: if self.period.to_ms == 0 { u64::MAX } else { self.period.to_ms },
            next: self.view.state.chain.index.0,
            progress: pb::TrailProgress { events: 0, reached_ms: self.view.now.0 },
            unreadable: 0,
        };
        let decisions = Selector::tenants([&self.tenant]).field("kind", "AccessGranted|AccessDenied");
        let probe = Probe::from(decisions).during(place.from_ms, place.to_ms).with_dropped_admissions();
        let started_at = Instant::now();
        let mut reported_at = started_at;
        while place.next > 0 {
            let (began, view) = (Instant::now(), self.core.ports.cluster.view());
            self.authorize(&view)?;
            let mut left = Span { from: 1, to: place.next };
            let events = scan_matching(&self.core, &probe, &mut left, true).await?.events;
            place.next = left.to;
            let core = self.core.clone();
            let step =
                off_thread(move || (place.pass(&core, &view.state, &events, &mut reading), place, reading));
            let mut out;
            (out, place, reading) = step.await?;
            let rest = began.elapsed().saturating_mul(REST_FACTOR).min(REST_MAX);
            if reported_at.elapsed() >= PROGRESS_EVERY {
                reported_at = Instant::now();
                out.push(R::progress(place.progress));
            }
            for message in out {
                outlet.send(message).await?;
            }
            if place.next > 0 {
                if self.duration_max.is_some_and(|max| started_at.elapsed() + rest >= max) {
                    reading.stopped(place.progress.reached_ms);
                    break;
                }
                sleep(rest).await;
            }
        }
        outlet.send(reading.end(place.unreadable)).await
    }
}

/// The position of a scan.
struct ScanPosition {
    tenant: TenantId,
    from_ms: u64,
    to_ms: u64,
    /// The event to read next; 0 at the end.
    next: u64,
    progress: pb::TrailProgress,
    unreadable: u64,
}

impl ScanPosition {
    fn pass<R: EventConsumer>(
        &mut self,
        core: &Core,
        state: &State,
        events: &[ChainedEvent],
        reading: &mut R,
    ) -> Vec<R::Message> {
        let mut out = Vec::new();
        for sealed in events {
            let event = read_event(core, sealed);
            // Of a dropped payload it is only known that it is no newer than its segment.
            let dropped = || state.drops_covering(sealed.index).next().map(|dropped| dropped.drop.newest);
            let at_ms = event.as_ref().map(|event| event.log_time).or_else(dropped).map(|at| at.0);
            if at_ms.is_some_and(|at_ms| at_ms < self.from_ms) {
                self.next = 0;
                break;
            }
            self.next = sealed.index.0.saturating_sub(1);
            self.progress.events += 1;
            self.progress.reached_ms = at_ms.unwrap_or(u64::MAX).min(self.progress.reached_ms);
            match event {
                Some(event) if event.tenant == self.tenant && event.log_time.0 < self.to_ms => {
                    reading.event(sealed.index.0, &event, &mut out);
                }
                Some(_) => {}
                None => {
                    let of_decisions = RetentionClass::of(EventKind::AccessGranted);
                    let counts = Expired::parse(&sealed.bytes).is_none_or(|mark| mark.class == of_decisions);
                    self.unreadable += u64::from(counts);
                }
            }
        }
        out
    }
}
