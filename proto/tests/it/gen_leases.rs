//! Generates leases, which feature level 37 adds.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::{
    AnyRecord, JobId, Lease, LeaseStatus, LeaseStep, LeaseUpdate, NewLogin, SingletonJob,
};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;

use crate::random::Gen;

const GROUP: u64 = 3_740;

impl Gen {
    pub fn lease_entries(&self) -> [Entry; 2] {
        let mut g = self.separate(GROUP);
        let update = LeaseUpdate {
            tenant: g.tenant_id(),
            provider: g.record_id(),
            principal: g.principal_id(),
            fence: g.number(),
            step: g.pick(LeaseStep::ALL),
            groups: g.list(Gen::text),
            secrets: g.option(Gen::confidential),
        };
        let (link, key, secrets) = (g.record_id(), g.login_key(), g.option(Gen::confidential));
        let login = NewLogin { link, groups: Vec::new(), person: None, key, secrets, lacks_groups: false };
        [Command::UpdateLease(Box::new(update)), Command::LogIn(Box::new(login))].map(|one| g.entry(one))
    }

    pub fn lease_rows(&self) -> [RowValue; 2] {
        let mut g = self.separate(GROUP + 1);
        let lease = Lease {
            tenant: g.tenant_id(),
            id: g.record_id(),
            principal: g.principal_id(),
            provider: g.record_id(),
            status: g.pick(LeaseStatus::ALL),
            secrets: g.confidential(),
            logged_in_at_ms: g.number(),
            checked_at_ms: g.number(),
            ends_at_ms: g.number(),
            claim: g.number(),
            is_failing: g.flag(),
            projects: g.list(Gen::project_id),
            was_disabled: g.flag(),
        };
        let id = JobId::Provider { tenant: g.tenant_id(), provider: g.record_id() };
        let stored = Versioned { revision: g.number(), value: AnyRecord::from(lease) };
        [stored.into(), RowValue::SingletonJob { id, job: SingletonJob::unassigned() }]
    }
}
