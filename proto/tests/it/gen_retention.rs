//! Generates the commands, rows and rejections of retention.

use std::sync::Arc;

use only1mcp_domain::audit::{DropRule, RetentionClass};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::{
    AppliedDrop, JobId, PayloadDrop, Purge, Retention, RetentionDays, SingletonJob, TenantRetention,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::row::RowValue;

use crate::random::Gen;

/// The number of this file's separate generator.
const SEPARATE: u64 = 220;
/// The same for the retention of cost records.
const COSTS: u64 = 70;
/// The same for purges.
const PURGES: u64 = 250;

impl Gen {
    fn retention_days(&mut self) -> RetentionDays {
        let mut days = RetentionDays::default();
        RetentionClass::ALL.into_iter().for_each(|class| days.set(class, self.number32()));
        days
    }

    fn payload_drop(&mut self) -> PayloadDrop {
        PayloadDrop {
            first: AuditIndex(self.number()),
            last: AuditIndex(self.number()),
            number: self.number32(),
            from: self.digest(),
            address: self.digest(),
            bytes: self.number(),
            rule: DropRule {
                classes: self.list(|g| g.pick(&RetentionClass::ALL)),
                held: self.list(|g| (g.tenant_id(), g.principal_id())),
                ..DropRule::default()
            },
            newest: self.time(),
            dropped: self.number32(),
            digest: self.digest(),
            costs: None,
        }
    }

    pub fn retention_commands(&self) -> Vec<Command> {
        let mut g = self.separate(SEPARATE);
        vec![
            Command::SetRetention { days: g.retention_days(), if_revision: g.option(Gen::number) },
            Command::RunRetention,
            Command::DropPayloads { fence: g.number(), drop: Box::new(g.payload_drop()) },
            Command::AssignJob { job: JobId::Retention, node: g.node_id(), after: g.number() },
        ]
    }

    pub fn retention_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(SEPARATE + 1);
        vec![
            RowValue::Retention(Retention {
                revision: g.number(),
                days: g.retention_days(),
                wanted: g.flag(),
                costs_expired_before: Default::default(),
            }),
            RowValue::Dropped(Arc::new(AppliedDrop {
                drop: g.payload_drop(),
                record: AuditIndex(g.number()),
            })),
            RowValue::SingletonJob { id: JobId::Retention, job: SingletonJob::unassigned() },
        ]
    }

    pub fn cost_retention_entry(&self) -> Entry {
        let mut g = self.separate(COSTS);
        let days = RetentionDays { costs: g.number32(), ..g.retention_days() };
        g.entry(Command::SetRetention { days, if_revision: None })
    }

    pub fn cost_retention_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(COSTS + 1);
        let days = RetentionDays { costs: g.number32(), ..g.retention_days() };
        let (tenant, record) = (g.tenant_id(), AuditIndex(g.number()));
        vec![
            RowValue::Retention(Retention { days, costs_expired_before: g.time(), ..Retention::default() }),
            RowValue::Corrected { tenant, record, part: g.number32(), posted_at: g.time() },
        ]
    }

    pub fn purge_entry(&self) -> Entry {
        let mut g = self.separate(PURGES);
        let tenant = g.tenant_id();
        g.entry(Command::PurgeTenant { tenant })
    }

    pub fn purge_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(PURGES + 1);
        let (last, last_erased, mut drop) =
            (AuditIndex(g.number()), g.option(Gen::principal_id), g.payload_drop());
        (drop.rule.held_tenants, drop.rule.purged) = (g.list(Gen::tenant_id), g.list(Gen::tenant_id));
        let stages = [
            None,
            Some(Purge::Records { last_erased }),
            Some(Purge::Events { last }),
            Some(Purge::Done { last }),
        ];
        let rows = stages.map(|purge| RowValue::TenantRetention {
            tenant: g.tenant_id(),
            retention: TenantRetention { costs_expired_before: g.time(), purge },
        });
        rows.into_iter().chain([RowValue::Dropped(Arc::new(AppliedDrop { drop, record: last }))]).collect()
    }

    pub fn retention_rejections(&self) -> Vec<Rejection> {
        let mut g = self.separate(SEPARATE + 2);
        vec![Rejection::RetentionTooEarly { class: g.text(), days: g.number() }]
    }
}
