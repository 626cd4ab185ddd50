//! Generates the command and the singleton job of control checks. `golden.rs` covers their records by the descriptors.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::{CheckReport, CheckResult, JobId, SingletonJob};
use only1mcp_domain::row::RowValue;

use crate::random::Gen;

const GROUP: u64 = 720;

impl Gen {
    pub fn check_report_entry(&self) -> Entry {
        let mut g = self.separate(GROUP);
        let result = CheckResult {
            tenant: g.tenant_id(),
            id: g.record_id(),
            status: g.text(),
            finding: g.text(),
            remedy: g.text(),
            controls: vec![g.text()],
            observed_at_ms: g.number(),
            since_ms: g.number(),
            summarized_at_ms: g.number(),
        };
        let report = CheckReport { tenant: g.tenant_id(), fence: g.number(), results: vec![result] };
        g.entry(Command::RecordChecks(Box::new(report)))
    }

    pub fn controls_job_row(&self) -> RowValue {
        let job =
            SingletonJob { assigned_at: self.separate(GROUP + 1).number(), ..SingletonJob::unassigned() };
        RowValue::SingletonJob { id: JobId::Controls, job }
    }
}
