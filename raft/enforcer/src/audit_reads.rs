//! Records who reads the audit trail, without letting the reading itself fill it. Queries and verifications by one
//! principal leave one record a minute and trail. The first is recorded at once. Those that follow are summed up until
//! the end of the minute, and are lost if the node dies before. Each export and each watch is recorded.

use std::collections::BTreeMap;

use only1mcp_domain::activity::{AuditRead, AuditReadKind, Record};
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

const MINUTE: Duration = Duration::from_secs(60);
/// Maximum number of readers distinguished within a minute. Further readers are recorded each time.
const READERS_MAX: usize = 10_000;

/// The tenant of the trail, whether all trails were read, the reader's tenant, id and agent, and how it was read.
type Reader = (TenantId, bool, TenantId, PrincipalId, Option<AgentId>, AuditReadKind);

#[derive(Debug)]
struct Window {
    opened: Instant,
    folded: Option<AuditRead>,
}

#[derive(Debug, Default)]
pub(crate) struct AuditReads {
    windows: Mutex<BTreeMap<Reader, Window>>,
}

impl AuditReads {
    /// Returns the record to write at once; `None` if the reading is summed up.
    pub(crate) fn read(&self, read: AuditRead, now: Instant) -> Option<Record> {
        match read.kind {
            AuditReadKind::Export
            | AuditReadKind::Watch
            | AuditReadKind::CostExport
            | AuditReadKind::EvidencePack
            | AuditReadKind::Recording => {
                return Some(record(read));
            }
            AuditReadKind::Query if read.asked.starts_with(AuditRead::UNSAVED_TEST) => {
                return Some(record(read));
            }
            AuditReadKind::Query | AuditReadKind::Verify | AuditReadKind::CostReport => {}
        }
        let mut windows = self.windows.lock();
        let reader = (
            read.tenant.clone(),
            read.everyone,
            read.caller.tenant.clone(),
            read.caller.principal.clone(),
            read.caller.agent.clone(),
            read.kind,
        );
        let full = windows.len() >= READERS_MAX;
        match windows.get_mut(&reader) {
            Some(Window { folded: Some(folded), .. }) => {
                add_to_sum(folded, read);
                None
            }
            Some(window) => {
                window.folded = Some(read);
                None
            }
            None if full => Some(record(read)),
            None => {
                windows.insert(reader, Window { opened: now, folded: None });
                Some(record(read))
            }
        }
    }

    /// Returns the sums of the minutes that have ended by `now`. Each sum begins the reader's next minute, so two sums
    /// are at least a minute apart.
    pub(crate) fn flush(&self, now: Instant) -> Vec<Record> {
        let mut windows = self.windows.lock();
        let mut sums = Vec::new();
        windows.retain(|_, window| {
            if now.saturating_duration_since(window.opened) < MINUTE {
                return true;
            }
            let sum = window.folded.take();
            let goes_on = sum.is_some();
            sums.extend(sum.map(record));
            window.opened = now;
            goes_on
        });
        sums
    }

    /// Returns all sums so far, for a node that stops.
    pub(crate) fn end(&self) -> Vec<Record> {
        let windows = std::mem::take(&mut *self.windows.lock());
        windows.into_values().filter_map(|window| window.folded.map(record)).collect()
    }
}

fn record(read: AuditRead) -> Record {
    Record::AuditRead(Box::new(read))
}

/// Adds a read to a summary. Each distinct query is listed once, up to the size limit.
fn add_to_sum(sum: &mut AuditRead, read: AuditRead) {
    sum.count = sum.count.saturating_add(read.count);
    sum.events = sum.events.saturating_add(read.events);
    sum.last_at = read.last_at;
    if sum.asked.len() < limits::EVENT_TEXT_BYTES_MAX
        && !sum.asked.split(" | ").any(|asked| asked == read.asked)
    {
        sum.asked.push_str(" | ");
        sum.asked.push_str(&read.asked);
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::activity::Caller;
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    fn reading(principal: &str, kind: AuditReadKind, asked: &str) -> AuditRead {
        let acme = TenantId::new("acme").unwrap();
        AuditRead {
            kind,
            caller: Caller::new(acme.clone(), PrincipalId::new(principal).unwrap()),
            tenant: acme,
            everyone: false,
            asked: asked.to_owned(),
            events: 10,
            count: 1,
            first_at: TimestampMs(1),
            last_at: TimestampMs(1),
        }
    }

    #[test]
    fn queries_leave_one_record_a_minute_with_all_counted() {
        let reads = AuditReads::default();
        let start = Instant::now();
        assert!(reads.read(reading("ann", AuditReadKind::Query, "all"), start).is_some());
        for asked in ["all", "item=a", "all", "item=b"] {
            assert!(reads.read(reading("ann", AuditReadKind::Query, asked), start).is_none());
        }
        assert!(reads.read(reading("bob", AuditReadKind::Query, "all"), start).is_some(), "another reader");
        assert!(reads.read(reading("ann", AuditReadKind::Verify, "all"), start).is_some(), "another way");
        assert!(reads.flush(start + MINUTE - Duration::from_millis(1)).is_empty());
        let sums = reads.flush(start + MINUTE);
        let [Record::AuditRead(sum)] = &sums[..] else { panic!("{sums:?}") };
        assert_eq!((sum.count, sum.events, sum.asked.as_str()), (4, 40, "all | item=a | item=b"));
        // The sum counts as a record, so the next one waits another minute. After a minute without readings the reader
        // is forgotten.
        assert!(reads.read(reading("ann", AuditReadKind::Query, "all"), start + MINUTE).is_none());
        assert_eq!(reads.flush(start + MINUTE * 2).len(), 1);
        assert!(reads.flush(start + MINUTE * 3).is_empty());
        assert!(reads.read(reading("ann", AuditReadKind::Query, "all"), start + MINUTE * 3).is_some());
        assert!(reads.read(reading("ann", AuditReadKind::Query, "all"), start + MINUTE * 3).is_none());
        assert_eq!(reads.end().len(), 1, "a node that stops records its sums");
    }

    #[test]
    fn each_export_and_watch_is_recorded() {
        let reads = AuditReads::default();
        for kind in
            [AuditReadKind::Export, AuditReadKind::Watch, AuditReadKind::CostExport, AuditReadKind::Recording]
        {
            for _ in 0..3 {
                assert!(reads.read(reading("ann", kind, "all"), Instant::now()).is_some());
            }
        }
        assert!(reads.end().is_empty());
    }

    #[test]
    fn readers_max() {
        let reads = AuditReads::default();
        let now = Instant::now();
        for n in 0..READERS_MAX {
            assert!(reads.read(reading(&format!("p{n}"), AuditReadKind::Query, "all"), now).is_some());
        }
        assert!(
            reads.read(reading("p0", AuditReadKind::Query, "all"), now).is_none(),
            "a reader already counted"
        );
        for _ in 0..2 {
            let more = reads.read(reading("one-more", AuditReadKind::Query, "all"), now);
            assert!(more.is_some(), "recorded each time rather than never");
        }
    }

    #[test]
    fn listed_queries_are_bounded() {
        let reads = AuditReads::default();
        let now = Instant::now();
        for n in 0..10_000 {
            let _ = reads.read(reading("ann", AuditReadKind::Query, &format!("item={n}")), now);
        }
        let [Record::AuditRead(sum)] = &reads.end()[..] else { panic!("one sum") };
        assert_eq!(sum.count, 9_999);
        assert!(sum.asked.len() < limits::EVENT_TEXT_BYTES_MAX + 20, "{}", sum.asked.len());
    }
}
