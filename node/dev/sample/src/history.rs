//! The whole history: the records that set the company up, and then its calls.

use anyhow::Result;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::ledger::Period;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use rand::SeedableRng as _;
use rand::rngs::StdRng;

use crate::timeline::{self, Step};
use crate::{DAYS, TENANT, approvals, budgets, dashboards, defaults, intrusion, people, tools};

const SEED: u64 = 1;

#[derive(PartialEq, Debug)]
pub struct History {
    pub tenant: TenantId,
    /// Midnight UTC before the first day.
    pub start: TimestampMs,
    /// The operator's commands, in stages. A command depends only on those of earlier stages.
    pub setup: Vec<Vec<Command>>,
    /// Oldest first.
    pub steps: Vec<Step>,
}

impl History {
    /// Returns the history that ends at `now`. `month` is the UTC month of `now`.
    pub fn until(now: TimestampMs, month: Period, upstream_url: &str) -> Result<Self> {
        let (tenant, mut random) = (TenantId::new(TENANT)?, StdRng::seed_from_u64(SEED));
        let start = TimestampMs((now.0 / DAY_MS).saturating_sub(DAYS) * DAY_MS);
        let members = people::members(&tenant, start, &mut random)?;
        let mut steps = timeline::steps(&members, start, now, &mut random)?;
        crate::declared_data::add_to(&mut steps, &members)?;
        approvals::add_to(&mut steps, &members, now)?;
        intrusion::add_to(&mut steps, &members, now)?;

        let record = Box::new(only1mcp_domain::model::Tenant {
            count_tokens: Some(true),
            ..defaults::tenant(&tenant, "Sample data", start)
        });
        let mut records = tools::records(&tenant, upstream_url, start)?;
        records.extend(people::roles_and_projects(&tenant, start)?);
        records.push(people::login_policy(&tenant)?);
        records.extend(crate::frameworks::queries(&tenant)?);
        records.extend(members.iter().map(|member| member.create()));
        let mut dependent = budgets::records(&tenant, &steps, start, now, month)?;
        dependent.extend(approvals::records(&tenant)?);
        dependent.extend(dashboards::records(&tenant)?);
        dependent.extend(crate::processing::records(&tenant)?);
        dependent.extend(crate::frameworks::records(&tenant)?);
        dependent.extend(crate::declared_data::records(&tenant, now)?);
        dependent.extend(intrusion::records(&tenant)?);
        for member in &members {
            dependent.extend(member.key_grants_and_attribution()?);
        }
        let setup = vec![vec![Command::Record(RecordCommand::CreateTenant(record))], records, dependent];
        Ok(Self { tenant, start, setup, steps })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use only1mcp_domain::time::HOUR_MS;

    /// January 2027.
    const MONTH: Period =
        Period { start: TimestampMs(1_798_761_600_000), end: TimestampMs(1_798_761_600_000 + 31 * DAY_MS) };

    #[test]
    fn same_time_gives_the_same_history() {
        let history =
            || History::until(MONTH.start.plus_ms(9 * DAY_MS), MONTH, "http://127.0.0.1:1").unwrap();
        assert!(history() == history());
    }

    #[test]
    fn history_is_in_order_and_has_calls_today_at_any_time() {
        for now in [MONTH.start, MONTH.start.plus_ms(3 * DAY_MS + 11 * HOUR_MS), TimestampMs(MONTH.end.0 - 1)]
        {
            let History { start, steps, .. } = History::until(now, MONTH, "http://127.0.0.1:1").unwrap();
            assert!(steps.is_sorted_by_key(|step| step.at));
            let last = steps.last().unwrap().at;
            assert!(start < steps[0].at && last <= now && last.0 / DAY_MS == now.0 / DAY_MS);
            assert_eq!(steps.iter().filter(|step| step.has_correction).count(), 1);
            let calls: usize = steps.iter().map(|step| step.calls.len()).sum();
            assert!((18_000..25_000).contains(&calls), "{calls}");
        }
    }
}
