//! The host that runs all clients. No fault strikes a client or its links, and turmoil visits every pair of hosts in
//! each step, so a host for each client would only make worlds slower.

use std::cell::Cell;

use tokio::sync::mpsc;

use crate::client::{Client, Job};

const HOST: &str = "clients";

/// Starts clients on their host.
pub(super) struct Clients(mpsc::UnboundedSender<(Client, Job)>);

impl Clients {
    /// Adds the host to `sim`. It must not be crashed or restarted.
    pub fn new(sim: &mut turmoil::Sim<'static>) -> Self {
        let (sender, receiver) = mpsc::unbounded_channel();
        let receiver = Cell::new(Some(receiver));
        sim.host(HOST, move || {
            let receiver = receiver.take();
            async move {
                let mut receiver = receiver.ok_or("the clients' host was restarted")?;
                while let Some((client, job)) = receiver.recv().await {
                    tokio::task::spawn_local(run(client, job));
                }
                Ok(())
            }
        });
        Self(sender)
    }

    /// Starts a client in the next step.
    pub fn start(&self, client: Client, job: Job) {
        if let Err(mpsc::error::SendError((client, _))) = self.0.send((client, job)) {
            client.shared.violated("the harness", "the clients' host has stopped");
        }
    }
}

async fn run(client: Client, job: Job) {
    match job {
        Job::Call => client.call().await,
        Job::Probe(node) => client.probe(node).await,
        Job::Spend => client.spend().await,
        Job::Administrate => client.administrate().await,
        Job::CreateExpiringKey => client.create_expiring_key().await,
        Job::Intrude => client.intrude().await,
        Job::Mislead(mode) => client.mislead(mode).await,
        Job::Delegate => client.delegate().await,
        Job::Register => client.register().await,
        Job::Replace { replaced_node, new } => client.replace(replaced_node, new).await,
        Job::Change(new) => client.change(new).await,
        Job::RaiseLevel { after_ms } => client.raise_level(after_ms).await,
        Job::Mismanage(down) => client.mismanage(down).await,
        Job::Transfer => client.transfer().await,
        Job::SetUpModels(mode) => client.set_up_models(mode).await,
        Job::RevokeModels(principal, what) => client.revoke_models(principal, what).await,
        Job::SpendWithinBounds => client.spend_within_bounds().await,
    }
}
