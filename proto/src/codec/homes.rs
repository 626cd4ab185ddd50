//! The locations of home directories, and the commands that change them.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{ClaimHome, DeleteHomes, HomeGeneration, HomeId, HomeLocation};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use super::parts::{Decoded, Text as _, required, text};
use crate::log;

pub(super) fn write_claim(claim: &ClaimHome) -> log::ClaimHome {
    log::ClaimHome {
        home: Some(write_id(&claim.home)),
        upstream_since_ms: claim.generation.upstream_since.0,
        vacated_at_ms: claim.generation.vacated_at.0,
        directory: claim.directory,
    }
}

pub(super) fn read_claim(wire: log::ClaimHome) -> Decoded<ClaimHome> {
    let generation = HomeGeneration {
        upstream_since: TimestampMs(wire.upstream_since_ms),
        vacated_at: TimestampMs(wire.vacated_at_ms),
    };
    Ok(ClaimHome { home: read_id(wire.home)?, generation, directory: wire.directory })
}

pub(super) fn write_deletion(filter: &DeleteHomes) -> log::DeleteHomes {
    log::DeleteHomes {
        tenant: filter.tenant.to_wire(),
        upstream: filter.upstream.to_wire(),
        owner: filter.owner.as_ref().map(write_owner),
        node: filter.node.clone(),
    }
}

pub(super) fn read_deletion(wire: log::DeleteHomes) -> Decoded<DeleteHomes> {
    Ok(DeleteHomes {
        tenant: text("DeleteHomes.tenant", &wire.tenant)?,
        upstream: text("DeleteHomes.upstream", &wire.upstream)?,
        owner: wire.owner.as_ref().map(read_owner).transpose()?,
        node: wire.node,
    })
}

pub(super) fn write_row(home: &HomeId, location: &HomeLocation) -> log::HomeRow {
    log::HomeRow { home: Some(write_id(home)), node: location.node.clone(), directory: location.directory }
}

pub(super) fn read_row(wire: log::HomeRow) -> Decoded<RowValue> {
    let location = HomeLocation { node: wire.node, directory: wire.directory };
    Ok(RowValue::Home { home: read_id(wire.home)?, location })
}

fn write_id(home: &HomeId) -> log::HomeId {
    let owner = home.owner.as_ref().map(write_owner);
    log::HomeId { owner, tenant: home.tenant.to_wire(), upstream: home.upstream.to_wire() }
}

fn read_id(wire: Option<log::HomeId>) -> Decoded<HomeId> {
    let wire = required("HomeId", wire)?;
    Ok(HomeId {
        owner: wire.owner.as_ref().map(read_owner).transpose()?,
        tenant: text("HomeId.tenant", &wire.tenant)?,
        upstream: text("HomeId.upstream", &wire.upstream)?,
    })
}

fn write_owner((tenant, principal): &(TenantId, PrincipalId)) -> log::HomeOwner {
    log::HomeOwner { tenant: tenant.to_wire(), principal: principal.to_wire() }
}

fn read_owner(wire: &log::HomeOwner) -> Decoded<(TenantId, PrincipalId)> {
    Ok((text("HomeOwner.tenant", &wire.tenant)?, text("HomeOwner.principal", &wire.principal)?))
}
