//! The cost records of one tenant as one state sees them, and the source from which they and their totals are read.

use only1mcp_domain::command::Secret32;
use only1mcp_domain::cost::{AdjustmentKind, CostPosition, CostRecord};
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::state::State;
use only1mcp_domain::time::{HOUR_MS, TimestampMs};

use crate::cache::ReportCache;
use crate::key::TotalsKey;
use crate::span::first_position;
use crate::sums::TotalsError;

/// Records read at one time.
const PAGE: usize = 500;
/// After more events than this, stored totals are read faster than the records that a sum in memory lacks.
const CONTINUED_EVENTS_MAX: u64 = 50_000;

/// A node's cost records and stored totals. Any error ends the operation; totals that were stored before it remain.
pub trait Source: Sync {
    type Error: From<TotalsError> + Send;

    /// Returns at most `limit` records from `from` on that were posted before `to`, in order. It fails rather than
    /// leave one out.
    fn records(
        &self,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> impl Future<Output = Result<Vec<CostRecord>, Self::Error>> + Send;

    /// Returns what was last saved under `key`; `None` if it is missing or damaged.
    fn load(&self, key: TotalsKey) -> impl Future<Output = Result<Option<Vec<u8>>, Self::Error>> + Send;

    fn save(&self, key: TotalsKey, payload: Vec<u8>) -> impl Future<Output = Result<(), Self::Error>> + Send;

    /// Lets other tasks run during a computation that reads nothing. INVARIANT: P7
    fn yield_now(&self) -> impl Future<Output = ()> + Send {
        std::future::ready(())
    }
}

/// The bounds on memory and on the work between two saves.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Groups that a report keeps apart, and the bytes of their keys.
    pub groups_max: usize,
    pub key_bytes_max: usize,
    /// The memory of totals that are being computed. At this size they are saved as one part, and another part begins.
    pub part_bytes_max: usize,
    /// The records that one part covers.
    pub part_records_max: u64,
    /// Totals of an hour with fewer records are not saved, because the records are read as quickly.
    pub hour_records_min: u64,
    /// The records that are read to fill one page of a list.
    pub page_records_read_max: usize,
}

impl Default for Bounds {
    fn default() -> Self {
        Self {
            groups_max: limits::REPORT_GROUPS_HELD_MAX,
            key_bytes_max: limits::REPORT_KEY_BYTES_MAX,
            part_bytes_max: 64 << 20,
            part_records_max: 1_000_000,
            hour_records_min: 500,
            page_records_read_max: 500_000,
        }
    }
}

/// The cost records of one tenant that a state has applied and that have not expired in it.
pub struct CostHistory<'a, S> {
    pub(crate) source: &'a S,
    pub(crate) tenant: &'a TenantId,
    pub(crate) secret: Secret32,
    /// Log time. No later record has an earlier time.
    pub(crate) now: TimestampMs,
    pub(crate) expired_before: TimestampMs,
    /// See [`CostHistory::since`].
    pub(crate) since: TimestampMs,
    /// About when the cluster was formed. It only paces the search for records.
    pub(crate) formed_at: TimestampMs,
    pub(crate) bounds: Bounds,
    pub(crate) cache: Option<&'a ReportCache>,
    /// Set if corrections count at the time of their calls: the UTC days on which later ones were posted.
    pub(crate) correction_days: Option<Vec<TimestampMs>>,
    /// The only kind of correction that does, unless all do.
    pub(crate) only_by_call: Option<AdjustmentKind>,
    /// The kinds of corrections that reports leave out.
    pub(crate) left_out: &'static [AdjustmentKind],
    may_have_corrections: bool,
    newest: AuditIndex,
}

impl<'a, S: Source> CostHistory<'a, S> {
    pub fn new(source: &'a S, state: &State, tenant: &'a TenantId) -> Self {
        Self {
            source,
            tenant,
            // Before a cluster is formed there are no records, and no span has ended.
            secret: state.derived_files_key().unwrap_or(Secret32([0; 32])),
            now: state.log_time,
            since: TimestampMs(0),
            expired_before: state.costs_expired_before(tenant),
            formed_at: state
                .tenants
                .get(&TenantId::system())
                .map_or(state.log_time, |system| system.value.created_at),
            bounds: Bounds::default(),
            cache: None,
            correction_days: None,
            only_by_call: None,
            left_out: &[],
            // The revision forgets the corrections of expired records.
            may_have_corrections: state.corrections_revision(tenant) != 0
                || state.costs_expired_before(tenant).0 > 0,
            newest: state.chain.index,
        }
    }

    pub fn with_bounds(self, bounds: Bounds) -> Self {
        Self { bounds, ..self }
    }

    /// Leaves earlier records out of reports and pages. Scans keep them, because shared totals are built from scans.
    pub fn since(self, since: TimestampMs) -> Self {
        Self { since, ..self }
    }

    /// Lets reports continue those in `cache`, and adds them to it.
    pub fn with_cache(self, cache: &'a ReportCache) -> Self {
        Self { cache: Some(cache), ..self }
    }

    /// Returns a history whose reports count a correction at the time of its call. `days` must have the
    /// [days of the corrections](Self::correction_days) that follow the period of a report.
    pub fn by_call_date(&self, days: Vec<TimestampMs>) -> Self {
        Self { correction_days: Some(days), secret: self.secret.clone(), ..*self }
    }

    /// Like [`Self::by_call_date`], but only for first prices. They complete a call's cost and correct no mistake.
    pub fn first_prices_by_call_date(&self, days: Vec<TimestampMs>) -> Self {
        Self { only_by_call: Some(AdjustmentKind::FirstPrice), ..self.by_call_date(days) }
    }

    /// Returns a history whose reports leave out these kinds of corrections.
    pub fn without(&self, left_out: &'static [AdjustmentKind]) -> Self {
        Self { left_out, correction_days: self.correction_days.clone(), secret: self.secret.clone(), ..*self }
    }

    pub fn may_have_corrections(&self) -> bool {
        self.may_have_corrections
    }

    pub fn source(&self) -> &S {
        self.source
    }

    /// Returns the log time. No later record has an earlier time.
    pub fn now(&self) -> TimestampMs {
        self.now
    }

    /// Returns the last event whose records count.
    pub fn newest(&self) -> AuditIndex {
        self.newest
    }

    pub fn bounds(&self) -> Bounds {
        self.bounds
    }

    /// Whether a sum up to `until`, computed when `newest` was the last event, should be continued up to `to`.
    pub fn is_worth_continuing(&self, until: TimestampMs, newest: AuditIndex, to: TimestampMs) -> bool {
        until >= to
            || until.0.is_multiple_of(HOUR_MS)
            || self.newest.0.saturating_sub(newest.0) <= CONTINUED_EVENTS_MAX
    }

    /// Returns the time before which records have expired, if a period that begins at `from` reaches back before it.
    pub fn expired_since(&self, from: TimestampMs) -> Option<TimestampMs> {
        (from < self.expired_before).then_some(self.expired_before)
    }

    /// Reads the records that were posted in `from..to`.
    pub fn scan(&self, from: TimestampMs, to: TimestampMs) -> Scan<'_, S> {
        self.scan_from(first_position(from.max(self.expired_before)), to)
    }

    /// Reads the records from `next` on that were posted before `to`. `next` must not have expired.
    pub fn scan_from(&self, next: CostPosition, to: TimestampMs) -> Scan<'_, S> {
        self.scan_between(next, first_position(to))
    }

    /// Reads the records in `next..end`. `next` must not have expired.
    pub fn scan_between(&self, next: CostPosition, end: CostPosition) -> Scan<'_, S> {
        Scan { history: self, next, end, has_ended: next >= end }
    }

    /// Finds the record at `position`.
    pub async fn find(&self, position: CostPosition) -> Result<Option<CostRecord>, S::Error> {
        if position.at < self.expired_before {
            return Ok(None);
        }
        let found = self.source.records(self.tenant, position, position.at.plus_ms(1), 1).await?.pop();
        Ok(found.filter(|record| CostPosition::of(record) == position))
    }

    /// Finds the record that `record` corrects, and gives it the model and the owner that the correction counts under.
    pub async fn original(&self, record: &CostRecord) -> Result<Option<CostRecord>, S::Error> {
        let Some(position) = record.corrects else { return Ok(None) };
        let Some(mut original) = self.find(position).await? else { return Ok(None) };
        if let (Some(cost), Some(adjustment)) = (&mut original.cost, &record.adjustment) {
            cost.count_under(adjustment.model.as_ref(), adjustment.owner.as_ref());
        }
        Ok(Some(original))
    }
}

/// Reads records page by page.
pub struct Scan<'a, S> {
    history: &'a CostHistory<'a, S>,
    next: CostPosition,
    end: CostPosition,
    has_ended: bool,
}

impl<S: Source> Scan<'_, S> {
    /// Returns the next records, in the order they were posted, and `None` at the end.
    pub async fn page(&mut self) -> Result<Option<Vec<CostRecord>>, S::Error> {
        if self.has_ended {
            return Ok(None);
        }
        let history = self.history;
        let to = if self.end == first_position(self.end.at) { self.end.at } else { self.end.at.plus_ms(1) };
        let mut records = history.source.records(history.tenant, self.next, to, PAGE).await?;
        records.retain(|record| record.audit_index <= history.newest && CostPosition::of(record) < self.end);
        self.has_ended = records.len() < PAGE;
        let Some(last) = records.last() else { return Ok(None) };
        self.next = CostPosition::of(last).following();
        Ok(Some(records))
    }
}
