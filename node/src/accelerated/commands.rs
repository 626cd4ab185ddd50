//! Administrative commands, sent as the admin API sends them.

use anyhow::{Context as _, Result};
use futures_util::future::try_join_all;
use only1mcp_cluster::PersonalPort as _;
use only1mcp_domain::command::{Actor, Command, Entry, Via};
use only1mcp_domain::ids::{ApiKeyId, CommandId, Digest, PrincipalId, TenantId};
use only1mcp_domain::model::ClockAdjustment;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::secret;
use only1mcp_domain::time::TimestampMs;

use crate::accelerated::node::{Node, OPERATOR};
use crate::host::HostEntropy;

/// Commands in flight at once, so that they share syncs of the log.
const COMMANDS_AT_ONCE: usize = 64;

/// A principal and the key that it uses.
#[derive(Clone)]
pub struct Account {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub key: ApiKeyId,
}

impl Account {
    /// Returns the account of the key that [`Node::form`] returned.
    pub fn operator(key: &str) -> Result<Self> {
        let (key, _) = secret::parse_key(key).context("the operator's key is malformed")?;
        Ok(Self { tenant: TenantId::system(), principal: PrincipalId::new(OPERATOR)?, key })
    }
}

impl Node {
    /// Sends a command with a command id, and with personal data encrypted.
    pub async fn send(&self, by: &Account, command: Command) -> Result<Result<Outcome, Rejection>> {
        self.send_via(by, Via::ApiKey, command).await
    }

    /// Like [`Node::send`], for a command that reaches the log by another entry point.
    pub async fn send_via(
        &self,
        by: &Account,
        via: Via,
        command: Command,
    ) -> Result<Result<Outcome, Rejection>> {
        let actor = Actor {
            tenant: by.tenant.clone(),
            principal: by.principal.clone(),
            key: Some(by.key.clone()),
            via,
            ip: Some([10, 20, 0, 254].into()),
            user_agent: "only1mcp-ctl".to_owned(),
            personal: None,
            request_id: CommandId(HostEntropy.bytes()).to_string(),
            conditions_met: None,
        };
        let mut entry = Entry {
            actor,
            command_id: Some(CommandId(HostEntropy.bytes())),
            request_digest: Digest(HostEntropy.bytes()),
            observed_at: TimestampMs(self.handle.now_ms()),
            command,
            signature: None,
            origin: None,
        };
        self.personal.seal_entry(&mut entry).await?;
        self.propose(entry).await
    }

    /// Confirms in advance the clock's jumps up to `until`, so that retention follows them.
    pub async fn confirm_clock(&self, operator: &Account, until: TimestampMs) -> Result<()> {
        self.send(operator, Command::AdjustClock(ClockAdjustment::Confirm { until })).await??;
        Ok(())
    }

    /// Sends commands that do not depend on each other. Returns their outcomes in the same order.
    pub async fn send_all(
        &self,
        commands: impl IntoIterator<Item = (Account, Command)>,
    ) -> Result<Vec<Result<Outcome, Rejection>>> {
        let commands: Vec<_> = commands.into_iter().collect();
        let mut outcomes = Vec::new();
        for chunk in commands.chunks(COMMANDS_AT_ONCE) {
            let sent = chunk.iter().map(|(by, command)| self.send(by, command.clone()));
            outcomes.extend(try_join_all(sent).await?);
        }
        Ok(outcomes)
    }
}
