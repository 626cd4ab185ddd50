//! Fills a data directory with history that ends yesterday, so that `only1mcp serve` can continue from it.

use anyhow::{Result, bail};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::limits;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};
use only1mcp_node::host::HostClock;

use crate::company::{Company, WORKING_HOURS, Workload};
use crate::site::Site;

/// A person whose only calls are on the first day.
pub const RARE_PERSON: &str = "visitor";
const RARE_CALLS: usize = 3;

/// What the directory of the site's first node holds.
#[derive(Debug)]
pub struct Filled {
    /// The API key of an administrator of `system`.
    pub operator_key: String,
    pub calls: u64,
    pub events: u64,
    /// The start of the first hour with calls.
    pub first_hour: TimestampMs,
    /// Midnight after the last day.
    pub end: TimestampMs,
}

/// Runs `days` working days. `progress` gets the number of finished days, first 0 when the company is set up.
/// Errors: also any refusal, because the history would not be the one that was asked for.
pub fn fill(site: &Site, workload: Workload, days: u64, progress: &mut dyn FnMut(u64)) -> Result<Filled> {
    // Dropping the runtime ends every task that still holds a file of the directory.
    tokio::runtime::Runtime::new()?.block_on(Box::pin(run(site, workload, days, progress)))
}

async fn run(site: &Site, workload: Workload, days: u64, progress: &mut dyn FnMut(u64)) -> Result<Filled> {
    let end = TimestampMs(HostClock.now_ms() / DAY_MS * DAY_MS);
    let start = TimestampMs(end.0.saturating_sub(days * DAY_MS));
    let mut company = Box::pin(Company::found(site, workload, start, limits::SEGMENT_EVENTS, None)).await?;
    let rare = company.staff.enroll(&mut company.cluster, vec![(PrincipalId::new(RARE_PERSON)?, 0)]).await?;
    company.cluster.advance_to(start.plus_ms(HOUR_MS)).await?;
    company.calls.run(&mut company.cluster, &Vec::from_iter(&rare), RARE_CALLS, HOUR_MS / 2).await?;
    progress(0);
    for day in 0..days {
        company.work(day..day + 1).await?;
        company.cluster.node.wait_for_trail().await?;
        if let Some(refusal) = company.cluster.refusals.list.first() {
            bail!("the fill was refused: {refusal}");
        }
        progress(day + 1);
    }
    let filled = Filled {
        operator_key: company.cluster.operator_key.clone(),
        calls: company.calls.made,
        events: company.cluster.node.handle.state().chain.index.0,
        first_hour: start.plus_ms(WORKING_HOURS.start * HOUR_MS),
        end,
    };
    company.cluster.stop().await?;
    Ok(filled)
}
