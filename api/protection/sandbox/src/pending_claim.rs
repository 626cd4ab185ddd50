//! The file that says whose an unclaimed home directory is. A server may first save while its node stops without a
//! quorum, or after a crash of the node, which then claims the directory at its next start.

use std::fs;
use std::path::Path;

use only1mcp_domain::ids::{PrincipalId, TenantId, UpstreamId};
use only1mcp_domain::model::{ClaimHome, HomeGeneration, HomeId};
use only1mcp_domain::time::TimestampMs;
use serde::{Deserialize, Serialize};

use crate::layout::marker_of;

#[derive(Serialize, Deserialize)]
struct Stored {
    tenant: String,
    upstream: String,
    owner: Option<(String, String)>,
    issuer: Option<String>,
    upstream_since_ms: u64,
    vacated_at_ms: u64,
    directory: u64,
}

pub(crate) fn write(path: &Path, claim: &ClaimHome) {
    let ClaimHome { home, generation, directory } = claim;
    let stored = Stored {
        tenant: home.tenant.to_string(),
        upstream: home.upstream.to_string(),
        owner: home.owner.as_ref().map(|(tenant, id)| (tenant.to_string(), id.to_string())),
        issuer: home.issuer.as_ref().map(ToString::to_string),
        upstream_since_ms: generation.upstream_since.0,
        vacated_at_ms: generation.vacated_at.0,
        directory: *directory,
    };
    if let Err(error) = fs::write(marker_of(path), serde_json::to_vec(&stored).unwrap_or_default()) {
        tracing::warn!(%error, "cannot record the owner of a home directory in sandbox_dir");
    }
}

pub(crate) fn read(path: &Path) -> Option<ClaimHome> {
    let stored: Stored = serde_json::from_slice(&fs::read(marker_of(path)).ok()?).ok()?;
    let owner = match &stored.owner {
        Some((tenant, id)) => Some((TenantId::new(tenant).ok()?, PrincipalId::new(id).ok()?)),
        None => None,
    };
    let home = HomeId {
        owner,
        tenant: TenantId::new(&stored.tenant).ok()?,
        upstream: UpstreamId::new(&stored.upstream).ok()?,
        issuer: stored.issuer.as_ref().map(PrincipalId::new).transpose().ok()?,
    };
    let generation = HomeGeneration {
        upstream_since: TimestampMs(stored.upstream_since_ms),
        vacated_at: TimestampMs(stored.vacated_at_ms),
    };
    Some(ClaimHome { home, generation, directory: stored.directory })
}

pub(crate) fn remove(path: &Path) {
    let _ = fs::remove_file(marker_of(path));
}
