//! The clients beside the agents: an administrator, and a caller of tools on the same budget.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{GrantId, IdError, TenantId};
use only1mcp_domain::model::SealMode;
use tokio::time::sleep;

use super::log::Phase;
use super::records;
use crate::client::Client;
use crate::shared::locked;
use crate::{fixtures, prices};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Revoked {
    Key,
    Grant,
}

impl Revoked {
    fn command(self, principal: &str) -> Result<Command, IdError> {
        let tenant = TenantId::new(fixtures::TIGHT)?;
        Ok(match self {
            Self::Key => Command::RevokeApiKey { tenant, key: records::key_id(principal) },
            Self::Grant => {
                Command::Record(RecordCommand::RevokeGrant { tenant, grant: GrantId::new(principal)? })
            }
        })
    }
}

impl Client {
    pub async fn set_up_models(mut self, mode: SealMode) {
        let limit = locked(&self.shared.models).limit;
        let Some(commands) = records::commands(mode, limit).ok() else {
            return self.shared.violated("the harness", "the records of models could not be made");
        };
        for command in commands {
            self.write(command, |_| {}).await;
        }
        let mut log = locked(&self.shared.models);
        log.commits_before_dispatch = mode == SealMode::BeforeDispatch;
        log.phase = Phase::Configured;
    }

    pub async fn revoke_models(mut self, principal: &'static str, what: Revoked) {
        if let Ok(command) = what.command(principal)
            && self.write(command, |_| {}).await == Some(true)
        {
            locked(&self.shared.models).revoked_ms.insert(principal, self.shared.time.ms());
        }
    }

    pub async fn spend_within_bounds(mut self) {
        while !self.is_over() {
            let (node, used) = (self.pick_node(), self.rng.between(0, prices::BOUND));
            self.spend_once(node, fixtures::SPARING, 20, false, Some(used)).await;
            sleep(self.rng.ms(50, 300)).await;
        }
    }
}
