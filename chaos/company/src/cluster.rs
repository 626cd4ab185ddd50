//! The company's cluster as its administrators see it. It has one node, except while that node is replaced.

use std::collections::BTreeSet;
use std::sync::Arc;

use anyhow::{Context as _, Result};
use only1mcp_domain::command::Command;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::Service;
use only1mcp_node::accelerated::{Account, Clock, Environment, Network, Node};
use only1mcp_node::serve::retention;
use only1mcp_storage::archive::MemArchive;

use crate::archive;
use crate::refusals::Refusals;
use crate::site::Site;

pub struct Cluster {
    pub environment: Environment,
    pub archive: Option<Arc<MemArchive>>,
    pub node: Node,
    pub service: Service,
    pub operator: Account,
    /// The text of the operator's API key.
    pub operator_key: String,
    pub refusals: Refusals,
}

impl Cluster {
    pub async fn form(
        site: &Site,
        start: TimestampMs,
        segment_events: usize,
        archive: Option<Arc<MemArchive>>,
    ) -> Result<Self> {
        let environment = Environment {
            clock: Clock::at(start),
            network: Network::default(),
            segment_events,
            archive: archive.clone().map(archive::options),
        };
        let (node, operator_key) = Box::pin(Node::form(site.add_node(1)?, environment.clone())).await?;
        let (service, operator) = (node.serve().await?, Account::operator(&operator_key)?);
        Box::pin(node.confirm_clock(&operator, TimestampMs(u64::MAX))).await?;
        let refusals = Refusals::default();
        Ok(Self { environment, archive, node, service, operator, operator_key, refusals })
    }

    pub fn now(&self) -> TimestampMs {
        self.environment.clock.now()
    }

    pub async fn advance_to(&self, time: TimestampMs) -> Result<()> {
        self.node.advance_to(&self.service, time).await
    }

    pub async fn send(&self, by: &Account, command: Command) -> Result<Result<Outcome, Rejection>> {
        self.node.send(by, command).await
    }

    /// Sends commands that do not depend on each other, and records rejections under `operation`. Returns for each
    /// whether it was accepted.
    pub async fn administer(
        &mut self,
        operation: &'static str,
        commands: impl IntoIterator<Item = (Account, Command)>,
    ) -> Result<Vec<bool>> {
        let outcomes = self.node.send_all(commands).await.context(operation)?;
        for rejection in outcomes.iter().filter_map(|outcome| outcome.as_ref().err()) {
            self.refusals.record(operation, rejection.code(), rejection);
        }
        Ok(outcomes.iter().map(|outcome| outcome.is_ok()).collect())
    }

    /// Does the same for commands of one sender.
    pub async fn administer_as(
        &mut self,
        by: &Account,
        operation: &'static str,
        commands: impl IntoIterator<Item = Command>,
    ) -> Result<Vec<bool>> {
        self.administer(operation, commands.into_iter().map(|command| (by.clone(), command))).await
    }

    /// Runs the jobs that are due: key generations and retention. Their timers would miss months of simulated time. The
    /// node must be the only voter.
    pub async fn run_jobs(&self) -> Result<()> {
        let node = &self.node;
        node.maintain_personal_keys().await.context("personal keys")?;
        let alive = BTreeSet::from([node.handle.node()]);
        for only1mcp_sinks::Assignment { job, node: holder, after } in
            only1mcp_sinks::plan(&node.handle.state(), &alive)
        {
            node.propose_own(Command::AssignJob { job, node: holder, after }).await?;
        }
        retention::run_if_due(&node.handle).await;
        Ok(())
    }

    pub async fn stop(self) -> Result<()> {
        Box::pin(self.node.finish(self.service)).await
    }
}
