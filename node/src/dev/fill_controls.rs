//! Checks the sample company's controls once a day, in place of the job that a serving node runs.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result};
use only1mcp_controls::{Directory, NodeFacts, Nodes, check_report};
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::JobId;
use only1mcp_domain::time::TimestampMs;

use crate::accelerated::{Account, Node};

/// `day` counts from `start`.
pub async fn check_day(
    node: &Node,
    operator: &Account,
    tenant: &TenantId,
    start: TimestampMs,
    day: u64,
) -> Result<()> {
    for command in only1mcp_sample::evidence_of_day(tenant, start, day)? {
        node.send(operator, command).await?.context("a sample evidence document was rejected")?;
    }
    if !node.handle.state().singleton_jobs.contains_key(&JobId::Controls) {
        node.propose_own(Command::AssignJob { job: JobId::Controls, node: node.handle.node(), after: 0 })
            .await?;
    }
    let state = node.handle.state();
    let fence =
        state.singleton_jobs.get(&JobId::Controls).context("the job of the checks is missing")?.assigned_at;
    let facts = NodeFacts {
        name: node.config.name.clone(),
        data_key_age_ms: (!node.config.keys.plaintext).then(|| state.log_time.since_ms(start)),
        ..NodeFacts::default()
    };
    let nodes =
        Nodes { answered: vec![facts], is_complete: true, directory: Directory::Differs(BTreeSet::new()) };
    if let Some(report) = check_report(&state, tenant, &nodes, fence) {
        node.propose_own(Command::RecordChecks(Box::new(report))).await?;
    }
    Ok(())
}
