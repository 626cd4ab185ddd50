//! Generates the commands and the singleton job of schedules. `golden.rs` covers their records by the descriptors.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::{JobId, RunRequest, RunResult, SingletonJob};
use only1mcp_domain::row::RowValue;

use crate::random::Gen;

const GROUP: u64 = 490;

impl Gen {
    pub fn schedule_entries(&self) -> [Entry; 2] {
        let mut g = self.separate(GROUP);
        let request = RunRequest {
            tenant: g.tenant_id(),
            schedule: g.record_id(),
            from_ms: g.number(),
            to_ms: g.number(),
        };
        let result = RunResult {
            tenant: g.tenant_id(),
            schedule: g.record_id(),
            fence: g.number(),
            sink: g.text(),
            request: g.number(),
            from_ms: g.number(),
            to_ms: g.number(),
            error: g.text(),
            will_retry: g.flag(),
        };
        [Command::RequestRun(request), Command::RecordRun(Box::new(result))].map(|command| g.entry(command))
    }

    pub fn schedule_job_row(&self) -> RowValue {
        let mut g = self.separate(GROUP + 1);
        let id = JobId::Schedule { tenant: g.tenant_id(), schedule: g.record_id() };
        RowValue::SingletonJob { id, job: SingletonJob::unassigned() }
    }
}
