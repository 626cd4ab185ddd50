//! Bootstraps a cluster on this node. An `init` that is refused or interrupted at any point can be repeated.

use only1mcp_consensus::Handle;
use only1mcp_domain::State;
use only1mcp_node_protocols::encryption::unseal::Unsealed;
use only1mcp_node_protocols::erasure;
use only1mcp_node_protocols::members::form::ADMINISTRATOR;
use only1mcp_node_protocols::members::identity::Identity;
use only1mcp_node_protocols::members::{first_entry, form};
use only1mcp_node_protocols::phase::Phase;
use only1mcp_storage::stores;
use tokio::sync::oneshot;

use super::{Node, key_answer, not_ready};
use crate::serve::control::{ControlAnswer, ControlRequest, failed};
use crate::serve::member::Joined;

/// The maximum number of ids listed for a caller who named an unknown one.
const OPERATORS_SHOWN_MAX: usize = 20;

/// An `init` request: the administrator's id, and the channel for the answer.
pub type InitRequest = (String, oneshot::Sender<ControlAnswer>);

impl Node {
    /// Returns the identity stored in the directory; `None` for a node that is not a member yet, even if forming its
    /// cluster was interrupted before the log began.
    pub(super) fn identity(&self, unsealed: &Unsealed) -> anyhow::Result<Option<Identity>> {
        let Some(mut identity) = Identity::read(&self.directory)? else { return Ok(None) };
        identity.belong_to(&self.config.name, &self.directory)?;
        if identity.is_founder() && self.config.join.is_none() {
            let log = stores::log(self.directory.log(), unsealed.keys())?.state()?;
            if log.vote.is_none() && log.last.is_none() && log.purged.is_none() {
                return Ok(None);
            }
        }
        Ok(Some(identity))
    }

    /// Returns once the cluster is formed: by `asked`, by an earlier attempt that was interrupted, or by an `init` that
    /// repeats a failed one.
    pub(super) async fn form(
        &mut self,
        joined: &Joined,
        mut asked: Option<InitRequest>,
    ) -> anyhow::Result<()> {
        loop {
            let (administrator, answer) = match asked.take() {
                Some(asked) => asked,
                None => tokio::select! {
                    biased;
                    () = wait_until_formed(&joined.handle) => return Ok(()),
                    asked = self.wait_for_init() => asked?,
                },
            };
            let formed = form::form(&self.config, &joined.handle, &administrator).await;
            let done = formed.is_ok();
            if done {
                // The key is shown even if this fails, because the node tries again.
                erasure::first_generation(&joined.handle, &joined.personal).await;
            }
            let _ = answer.send(key_answer(formed, joined.handle.node().0));
            if done {
                return Ok(());
            }
        }
    }

    /// Waits for an `init` that can succeed.
    pub(super) async fn wait_for_init(&mut self) -> anyhow::Result<InitRequest> {
        // The check uses a valid id, so an error is the configuration's fault and no `init` could succeed.
        first_entry::check(&self.config, ADMINISTRATOR)?;
        self.readiness.set(Phase::Waiting { until: "`only1mcp init` forms the cluster".to_owned() });
        loop {
            match self.asked.recv().await {
                Some((ControlRequest::Init { administrator }, answer)) => {
                    match first_entry::check(&self.config, &administrator) {
                        Ok(()) => return Ok((administrator, answer)),
                        Err(error) => drop(answer.send(failed("INVALID", error.to_string()))),
                    }
                }
                Some((request, answer)) => {
                    drop(answer.send(not_ready(&request, "waiting", "is not a member yet")))
                }
                None => anyhow::bail!("the control socket closed"),
            }
        }
    }
}

/// Resolves once the cluster's first entry is applied on this node.
async fn wait_until_formed(handle: &Handle) {
    let mut applied = handle.applied();
    while handle.state().cluster.is_none() {
        if applied.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// Adds the ids of all operators to the error if `asked` is not one of them, because the caller may have forgotten the
/// id too.
pub fn name_operators(error: anyhow::Error, state: &State, asked: &str) -> anyhow::Error {
    let system =
        || state.principals.keys().filter(|(tenant, _)| tenant.is_system()).map(|(_, id)| id.as_str());
    if system().any(|id| id == asked) {
        return error;
    }
    let names = shown(system());
    anyhow::anyhow!("{error:#}. Name one of the tenant `system` with --administrator: {names}")
}

fn shown<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let mut names: Vec<&str> = names.take(OPERATORS_SHOWN_MAX + 1).collect();
    if names.len() > OPERATORS_SHOWN_MAX {
        names.truncate(OPERATORS_SHOWN_MAX);
        names.push("…");
    }
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operators_shown_max() {
        let names = |count| shown(std::iter::repeat_n("mara", count));
        assert!(!names(OPERATORS_SHOWN_MAX).contains('…'));
        let more = names(OPERATORS_SHOWN_MAX + 1);
        assert!(more.ends_with("mara, …") && more.matches("mara").count() == OPERATORS_SHOWN_MAX, "{more}");
    }
}
