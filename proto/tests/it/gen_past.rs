//! Generates the rows of the past of the policy. What `apply` keeps of records is among them, because that is
//! persisted too.

use std::sync::Arc;

use only1mcp_domain::model::{AnyRecord, PolicyHistoryRow, PreviousRecord, Version};
use only1mcp_domain::row::RowValue;

use crate::random::Gen;

const GROUP: u64 = 390;

impl Gen {
    pub fn past_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(GROUP);
        let mut rows = vec![
            PolicyHistoryRow::Since(g.time()),
            PolicyHistoryRow::Gap { from: g.time(), to: g.time() },
            PolicyHistoryRow::Dropped { tenant: g.tenant_id(), until: g.time() },
        ];
        let absent = PreviousRecord::Absent { kind: "grant".to_owned(), name: g.slug() };
        let records: [AnyRecord; 4] =
            [g.tenant().into(), g.principal().into(), g.upstream().into(), g.grant().into()];
        let kept =
            records.iter().map(|record| PreviousRecord::Record(Box::new(record.deciding_part().unwrap())));
        for was in [absent].into_iter().chain(kept) {
            let (tenant, log_index, ordinal, until) = (g.tenant_id(), g.number(), g.number32(), g.time());
            rows.push(PolicyHistoryRow::Version(Arc::new(Version {
                tenant,
                log_index,
                ordinal,
                until,
                was,
            })));
        }
        rows.into_iter().map(RowValue::Past).collect()
    }
}
