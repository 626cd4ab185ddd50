//! Forms the simulated cluster. Node 1 forms it and admits the others, as an administrator would. Each of them becomes
//! a voter and records that.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_consensus::Handle;
use only1mcp_domain::command::{Command, Entry, RecordCommand};
use only1mcp_domain::ids::{IdError, NodeId};
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_enforcer::Entropy as _;
use tokio::time::{Instant, sleep};

use super::SimHost;
use crate::fixtures;
use crate::prices;

const PATIENCE: Duration = Duration::from_secs(10);

/// Returns when this node is a voter. That is immediately the case at every start but the first.
pub async fn join_cluster(host: &Arc<SimHost>, handle: &Handle) -> Result<(), String> {
    if host.node == NodeId(1) && handle.state().cluster.is_none() && handle.status().last_log == 0 {
        form_cluster(host, handle).await?;
    }
    let me = host.node;
    loop {
        let role = handle.state().nodes.get(&me).map(|record| record.value.role);
        match role {
            Some(NodeRole::Voter) => return Ok(()),
            Some(NodeRole::Learner) if !host.promotes() => return Ok(()),
            Some(NodeRole::Learner) if handle.promote(me, deadline()).await.is_ok() => {
                let set_role = Command::SetNodeRole { node: me, role: NodeRole::Voter };
                // It is proposed again if the result is unknown.
                let _ = handle.propose(local(host, set_role)?, deadline()).await;
            }
            _ => {}
        }
        sleep(Duration::from_millis(50)).await;
    }
}

async fn form_cluster(host: &Arc<SimHost>, handle: &Handle) -> Result<(), String> {
    let form = fixtures::form(host.shared.settings.clone());
    let form = form.map_err(|error| error.to_string())?;
    let mut entry = local(host, form)?;
    if host.shared.shape.upgrades {
        // Other worlds begin with an unconfirmed jump of an hour, after which nothing would be archived.
        entry.observed_at.0 = host.clock.correct_ms();
    }
    let formed = handle.form(entry, deadline()).await.map_err(|error| error.to_string())?;
    formed.outcome.map_err(|rejection| rejection.to_string())?;
    let commands =
        fixtures::setup_commands(host.shared.shape.has_quotas).map_err(|error| error.to_string())?;
    for command in commands {
        apply_command(host, handle, command).await?;
    }
    for command in
        prices::put(fixtures::TIGHT, if host.shared.shape.has_models { fixtures::TOOL } else { "*" })?
    {
        apply_command(host, handle, command).await?;
    }
    for budget in host.shared.budgets.clone() {
        apply_command(
            host,
            handle,
            Command::Record(RecordCommand::PutBudget { budget: Box::new(budget), if_revision: None }),
        )
        .await?;
    }
    for id in 2..=host.shared.shape.founders {
        let [token, register] = fixtures::admit_node(NodeId(id)).map_err(|error| error.to_string())?;
        apply_command(host, handle, token).await?;
        let registered = handle.propose(local(host, register)?, deadline()).await;
        match registered.map_err(|error| error.to_string())?.outcome {
            Ok(Outcome::NodeRegistered { node }) if node == NodeId(id) => {}
            other => return Err(format!("registering node {id} gave {other:?}")),
        }
        handle.add_learner(NodeId(id), deadline()).await.map_err(|error| error.to_string())?;
    }
    Ok(())
}

async fn apply_command(host: &Arc<SimHost>, handle: &Handle, command: Command) -> Result<(), String> {
    let words = format!("{command:?}");
    let entry = fixtures::write(id(host), command).map_err(|error: IdError| error.to_string())?;
    let committed = handle.propose(entry, deadline()).await.map_err(|error| error.to_string())?;
    committed.outcome.map(drop).map_err(|rejection: Rejection| format!("{words}: {rejection}"))
}

fn local(host: &SimHost, command: Command) -> Result<Entry, String> {
    fixtures::local(id(host), command).map_err(|error| error.to_string())
}

fn id(host: &SimHost) -> [u8; 16] {
    let mut id = [0; 16];
    host.entropy.fill(&mut id);
    id
}

fn deadline() -> Instant {
    Instant::now() + PATIENCE
}
