//! Connects checkpoints to the proof port of administration, and to the HTTP client that reaches witnesses.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_admin::ports::{AuditReadError, ExportSignature, ProofPort};
use only1mcp_domain::audit::merkle::Frontier;
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_node_protocols::proofs::{Checkpoints, WitnessClient, origin};
use only1mcp_outbound::{Outbound, Requester};
use tokio::time::{Instant, timeout_at};

pub fn witness_client(outbound: &Outbound) -> WitnessClient {
    let outbound = outbound.on_behalf_of(Requester::Operator);
    Box::new(move |request| {
        let outbound = outbound.clone();
        Box::pin(async move {
            outbound.send(request).await.map_err(|error| format!("cannot be reached ({error})"))
        })
    })
}

pub struct Proofs(pub Arc<Checkpoints>);

impl ProofPort for Proofs {
    fn checkpoint(&self, size_min: u64, deadline: Instant) -> BoxFuture<'_, Option<(String, u64)>> {
        Box::pin(async move {
            let mut newest = self.0.record.newest();
            let current = origin(&self.0.handle.state());
            let enough = newest.wait_for(|newest| {
                newest.as_ref().is_some_and(|known| {
                    known.checkpoint.tree.size >= size_min && Some(known.checkpoint.origin) == current
                })
            });
            let found = timeout_at(deadline, enough).await.ok()?.ok()?;
            found.as_ref().map(|known| (known.note.to_string(), known.checkpoint.tree.size))
        })
    }

    fn newest(&self) -> Option<(String, u64)> {
        let newest = self.0.record.newest();
        let current = origin(&self.0.handle.state());
        let newest = newest.borrow();
        let known = newest.as_ref().filter(|known| Some(known.checkpoint.origin) == current)?;
        Some((known.note.to_string(), known.checkpoint.tree.size))
    }

    fn inclusion(&self, index: AuditIndex, size: u64) -> BoxFuture<'_, Result<Vec<Digest>, AuditReadError>> {
        Box::pin(async move { Ok(self.0.handle.prove(|tree| tree.inclusion(index, size)).await?) })
    }

    fn consistency(&self, old: u64, size: u64) -> BoxFuture<'_, Result<Vec<Digest>, AuditReadError>> {
        Box::pin(async move { Ok(self.0.handle.prove(|tree| tree.consistency(old, size)).await?) })
    }

    fn frontier(&self, size: u64) -> BoxFuture<'_, Result<Frontier, AuditReadError>> {
        Box::pin(async move { Ok(self.0.handle.prove(|tree| tree.frontier(size)).await?) })
    }

    fn sign_export(&self, message: &[u8]) -> ExportSignature {
        let key = &self.0.key;
        ExportSignature { node: self.0.handle.node(), key: key.public(), signature: key.sign(message) }
    }
}
