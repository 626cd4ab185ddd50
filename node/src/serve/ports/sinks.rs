//! Implements the node port of sinks and alerts, mostly by delegating to that of administration.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_admin::ports::{AuditReadError, ClusterPort, PersonalPort, ProofPort, TotalsKey, TotalsPort};
use only1mcp_capacity::Report;
use only1mcp_domain::audit::merkle::Frontier;
use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_enforcer::SystemZones;
use only1mcp_keys::AwsAccess;
use only1mcp_proofs::exported::ExportSigned;
use only1mcp_sinks::ports::{Credentials, Member, NodePort};
use rustls::pki_types::CertificateDer;
use tokio::time::{Duration, Instant};

use crate::serve::watch::capacity::{LatestCapacity, from_wire};

/// The timeout for a member's response.
const PATIENCE: Duration = Duration::from_secs(5);

pub struct SinksNode {
    pub cluster: Arc<dyn ClusterPort>,
    pub proofs: Arc<dyn ProofPort>,
    pub personal: Arc<dyn PersonalPort>,
    pub totals: Arc<dyn TotalsPort>,
    pub authorities: Vec<CertificateDer<'static>>,
    pub aws: tokio::sync::OnceCell<AwsAccess>,
    pub capacity: LatestCapacity,
}

impl NodePort for SinksNode {
    fn authorities(&self) -> &[CertificateDer<'static>] {
        &self.authorities
    }

    fn aws_credentials(&self) -> BoxFuture<'_, Result<Credentials, String>> {
        Box::pin(async {
            self.aws.get_or_init(AwsAccess::find).await.credentials().await.map_err(|error| error.to_string())
        })
    }

    fn personal(&self) -> &dyn PersonalPort {
        &*self.personal
    }

    fn zones(&self) -> &dyn Zones {
        &SystemZones
    }

    fn frontier(&self, size: u64) -> BoxFuture<'_, Result<Frontier, String>> {
        let unavailable = |_| "this node cannot read the Merkle tree yet".to_owned();
        Box::pin(async move { self.proofs.frontier(size).await.map_err(unavailable) })
    }

    fn sign_export(&self, message: &[u8]) -> ExportSigned {
        let signed = self.proofs.sign_export(message);
        ExportSigned {
            node: signed.node.0,
            key: hex::encode(&signed.key.0),
            signature: hex::encode(&signed.signature),
        }
    }

    fn costs<'a>(
        &'a self,
        tenant: &'a TenantId,
        from: CostPosition,
        to: TimestampMs,
    ) -> BoxFuture<'a, Result<Vec<CostRecord>, String>> {
        // Expired records are left out whether or not this node has deleted them yet.
        let at = self.cluster.view().state.costs_expired_before(tenant).min(to);
        let from = from.max(CostPosition { at, index: AuditIndex(0), part: 0 });
        Box::pin(async move {
            self.cluster.cost_scan(tenant, from, to, 500).await.map_err(|failure| match failure {
                AuditReadError::Fetching { detail, .. } | AuditReadError::Unreadable(detail) => detail,
            })
        })
    }

    fn load_totals(&self, key: TotalsKey) -> BoxFuture<'_, Option<Vec<u8>>> {
        Box::pin(async move { self.totals.read(key).await.ok().flatten() })
    }

    fn save_totals(&self, key: TotalsKey, payload: Vec<u8>) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Err(error) = self.totals.write(key, payload).await {
                tracing::debug!(error, "cost totals were not saved");
            }
        })
    }

    fn members(&self) -> BoxFuture<'_, Vec<Member>> {
        Box::pin(async {
            let members = self.cluster.status(Instant::now() + PATIENCE).await.members.into_iter();
            members
                .map(|seen| Member {
                    node: seen.node,
                    is_reachable: seen.reachable != Some(false),
                    certificate_days_left: seen.certificate_days_left,
                    capacity: seen.capacity.into_iter().map(from_wire).collect(),
                })
                .collect()
        })
    }

    fn capacity(&self) -> Arc<Report> {
        self.capacity.get()
    }
}
