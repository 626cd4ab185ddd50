//! Sets the company up, and runs its working days.

use std::ops::Range;
use std::sync::Arc;

use anyhow::Result;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::PrincipalKind;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};
use only1mcp_node::accelerated::{Account, Call};
use only1mcp_storage::archive::MemArchive;

use crate::calls::Calls;
use crate::cluster::Cluster;
use crate::records::{self, TENANT};
use crate::site::Site;
use crate::staff::{Person, Staff, due};

/// The hours of the day in which people call tools. Administration happens in the hour before.
pub const WORKING_HOURS: Range<u64> = 8..18;
/// The administrator, the SCIM client and the program with weekly keys.
const SERVICE_ACCOUNTS: usize = 3;
const PROGRAM_KEY_EVERY_DAYS: u64 = 7;

/// The size of a company.
#[derive(Clone, Copy, Debug)]
pub struct Workload {
    pub people: usize,
    pub upstreams: usize,
    /// People take turns opening them.
    pub sessions_per_day: usize,
    pub calls_per_session: usize,
}

pub struct Company {
    pub cluster: Cluster,
    pub staff: Staff,
    pub calls: Calls,
    workload: Workload,
    /// Midnight before the first day.
    start: TimestampMs,
    program: Account,
    sessions: usize,
}

impl Company {
    /// Forms a cluster at `start`, which is a midnight, and creates the tenant with its records and people.
    pub async fn found(
        site: &Site,
        workload: Workload,
        start: TimestampMs,
        segment_events: usize,
        archive: Option<Arc<MemArchive>>,
    ) -> Result<Self> {
        let mut cluster = Box::pin(Cluster::form(site, start, segment_events, archive)).await?;
        let (operator, tenant, url) = (cluster.operator.clone(), TenantId::new(TENANT)?, site.outside_url()?);
        // The quota leaves room for 2 % more people than the company ever has.
        let users_max = workload.people + workload.people / 50 + SERVICE_ACCOUNTS + 1;
        let create = RecordCommand::CreateTenant(Box::new(records::tenant(&tenant, users_max, start)));
        cluster.send(&operator, Command::Record(create)).await??;
        let administrator = service_account(&cluster, &tenant, "administrator", "admin").await?;
        let scim = service_account(&cluster, &tenant, "scim", "viewer").await?;
        let program = service_account(&cluster, &tenant, "nightly-build", "developer").await?;

        let upstreams = records::upstream_ids(workload.upstreams)?;
        let commands = upstreams.iter().map(|id| records::upstream(&tenant, id, &url, start));
        cluster.administer_as(&operator, "add an upstream", commands).await?;
        let mut commands = records::rates(0, start)?;
        commands.extend(records::prices(&tenant)?);
        commands.extend(records::budgets(&tenant, start)?);
        commands.extend([records::temporary_role(&tenant, start)?, records::offer(&tenant)?]);
        commands.push(records::provider(&tenant, &scim.principal, &url)?);
        for command in commands {
            cluster.send(&operator, command).await??;
        }

        let mut staff = Staff::new(administrator, scim);
        staff.hire(&mut cluster, workload.people).await?;
        Ok(Self { cluster, staff, calls: Calls::new(upstreams), workload, start, program, sessions: 0 })
    }

    /// Runs the first of `days`, which are counted from 0. It also does the administration of the others.
    pub async fn work(&mut self, days: Range<u64>) -> Result<()> {
        let midnight = self.start.plus_ms(days.start * DAY_MS);
        self.cluster.refusals.day = days.start + 1;
        self.cluster.advance_to(midnight.plus_ms((WORKING_HOURS.start - 1) * HOUR_MS)).await?;
        self.administer(&days).await?;
        self.cluster.run_jobs().await?;
        for job in self.cluster.node.handle.state().singleton_jobs.values().filter(|job| job.attempts > 0) {
            self.cluster.refusals.record("run a singleton job", "JOB_FAILED", &job.last_error);
        }
        self.call_tools(midnight).await
    }

    async fn administer(&mut self, days: &Range<u64>) -> Result<()> {
        let (cluster, now) = (&mut self.cluster, self.start.plus_ms(days.start * DAY_MS + HOUR_MS));
        let operator = cluster.operator.clone();
        cluster.administer_as(&operator, "set an exchange rate", records::rates(days.start, now)?).await?;
        if due(1, PROGRAM_KEY_EVERY_DAYS, days) > 0 {
            let Account { tenant, principal, .. } = &self.program;
            let key = records::key(tenant, principal, now, Some(2 * PROGRAM_KEY_EVERY_DAYS));
            let create = [Command::Record(RecordCommand::CreateApiKey(key))];
            cluster.administer_as(&self.staff.administrator, "create a program's weekly key", create).await?;
        }
        self.staff.manage(cluster, self.workload.people, days).await
    }

    /// Runs the day's sessions in groups. No group crosses the end of an hour, at which allowances end.
    async fn call_tools(&mut self, midnight: TimestampMs) -> Result<()> {
        let Workload { sessions_per_day, calls_per_session, .. } = self.workload;
        let first = self.sessions % self.staff.people.len().max(1);
        let people: Vec<&Person> =
            self.staff.people.iter().cycle().skip(first).take(sessions_per_day).collect();
        self.sessions += sessions_per_day;
        let groups = people.chunks(Call::AT_ONCE);
        let per_hour = (groups.len() as u64).div_ceil(WORKING_HOURS.end - WORKING_HOURS.start).max(1);
        let slot_ms = HOUR_MS / per_hour;
        for (number, group) in (0..).zip(groups) {
            let hour = WORKING_HOURS.start + number / per_hour;
            self.cluster.advance_to(midnight.plus_ms(hour * HOUR_MS + number % per_hour * slot_ms)).await?;
            self.calls.run(&mut self.cluster, group, calls_per_session, slot_ms * 3 / 4).await?;
        }
        Ok(())
    }
}

async fn service_account(cluster: &Cluster, tenant: &TenantId, name: &str, role: &str) -> Result<Account> {
    let (principal, now) = (PrincipalId::new(name)?, cluster.now());
    let key = records::key(tenant, &principal, now, None);
    let account = Account { tenant: tenant.clone(), principal: principal.clone(), key: key.id.clone() };
    let record = records::principal(tenant, &principal, PrincipalKind::Service, now);
    for command in [
        Command::Record(RecordCommand::CreatePrincipal(record)),
        records::grant(tenant, &principal, role, now)?,
        Command::Record(RecordCommand::CreateApiKey(key)),
    ] {
        cluster.send(&cluster.operator, command).await??;
    }
    Ok(account)
}
