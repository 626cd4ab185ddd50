//! The company's cluster as its administrators see it. It has one node, except while that node is replaced.

use anyhow::{Context as _, Result, anyhow};
use futures_util::future::try_join_all;
use only1mcp_cluster::PersonalPort as _;
use only1mcp_domain::command::{Actor, Command, Entry, Via};
use only1mcp_domain::ids::{ApiKeyId, CommandId, Digest, NodeId, PrincipalId, TenantId};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::secret;
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::Service;
use only1mcp_node::host::HostEntropy;
use only1mcp_node::serve;

use crate::node::{Environment, Node, deadline};
use crate::refusals::Refusals;
use crate::site::Site;

const OPERATOR: &str = "root";
/// Commands in flight at once, so that they share syncs of the log.
const COMMANDS_AT_ONCE: usize = 64;

/// A principal and the key that it uses.
#[derive(Clone)]
pub struct Account {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub key: ApiKeyId,
}

pub struct Cluster {
    pub environment: Environment,
    pub node: Node,
    pub service: Service,
    pub operator: Account,
    /// The text of the operator's API key.
    pub operator_key: String,
    pub refusals: Refusals,
}

impl Cluster {
    /// Forms a cluster as `only1mcp init` does.
    pub async fn form(site: &Site, environment: Environment) -> Result<Self> {
        let config = site.add_node(1)?;
        let mut identity = serve::first_identity(&config);
        let node = Node::start(config, NodeId(identity.node), Vec::new(), environment.clone()).await?;
        let (operator_key, _) = serve::form(&node.config, &node.handle, OPERATOR).await?;
        identity.belong_to(&node.config.name, &node.directory)?;
        identity.took_part = true;
        identity.write(&node.directory)?;
        let service = node.serve().await?;
        let (key, _) = secret::parse_key(&operator_key).context("the operator's key is malformed")?;
        let operator = Account { tenant: TenantId::system(), principal: PrincipalId::new(OPERATOR)?, key };
        Ok(Self { environment, node, service, operator, operator_key, refusals: Refusals::default() })
    }

    pub fn now(&self) -> TimestampMs {
        self.environment.clock.now()
    }

    /// Moves the clock and log time, and waits until the enforcer decides at the new time.
    pub async fn advance_to(&self, time: TimestampMs) -> Result<()> {
        self.environment.clock.advance_to(time);
        self.node.propose_own(Command::Tick { node: self.node.handle.node() }).await?;
        let applied = *self.node.handle.applied().borrow();
        let enforcer = self.service.enforcer();
        tokio::time::timeout_at(deadline(), enforcer.wait_view(applied)).await.context("the enforcer stopped")
    }

    /// Sends a command as the admin API does: with a command id, and with personal data encrypted.
    pub async fn send(&self, by: &Account, command: Command) -> Result<Result<Outcome, Rejection>> {
        let actor = Actor {
            tenant: by.tenant.clone(),
            principal: by.principal.clone(),
            key: Some(by.key.clone()),
            via: Via::ApiKey,
            ip: Some([10, 0, 0, 2].into()),
            user_agent: "only1mcp-ctl".to_owned(),
            personal: None,
            request_id: CommandId(HostEntropy.bytes()).to_string(),
        };
        let mut entry = Entry {
            actor,
            command_id: Some(CommandId(HostEntropy.bytes())),
            request_digest: Digest(HostEntropy.bytes()),
            observed_at: self.now(),
            command,
            signature: None,
            origin: None,
        };
        self.node.personal.seal_entry(&mut entry).await?;
        self.node.propose(entry).await
    }

    /// Sends commands that do not depend on each other, and records rejections under `operation`. Returns for each
    /// whether it was accepted.
    pub async fn administer(
        &mut self,
        operation: &'static str,
        commands: impl IntoIterator<Item = (Account, Command)>,
    ) -> Result<Vec<bool>> {
        let commands: Vec<_> = commands.into_iter().collect();
        let mut accepted = Vec::new();
        for chunk in commands.chunks(COMMANDS_AT_ONCE) {
            let sent = chunk.iter().map(|(by, command)| self.send(by, command.clone()));
            for outcome in try_join_all(sent).await.context(operation)? {
                if let Err(rejection) = &outcome {
                    self.refusals.record(operation, rejection.code(), rejection);
                }
                accepted.push(outcome.is_ok());
            }
        }
        Ok(accepted)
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

    /// Stops the node once all its activity is applied and stored.
    pub async fn stop(self) -> Result<()> {
        self.service.stop(deadline()).await.map_err(|why| anyhow!(why))?;
        self.node.wait_for_trail().await?;
        self.node.stop().await
    }
}
