//! The locations of home directories, and the commands that change them.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{ClaimHome, DeleteHomes, HomeGeneration, HomeId, HomeLocation};
use only1mcp_domain::row::RowValue;

use super::messages::{codecs, messages, pairs};
use super::parts::{Decoded, record};
use crate::log;

codecs! {
    home_id[] HomeId => Option<log::HomeId>,
        |value| Some(value.into()),
        |_, wire| record("HomeId", wire);
}

pairs! {
    (TenantId, PrincipalId): log::HomeOwner { tenant: text, principal: text }
}

messages! {
    HomeId <=> log::HomeId { owner: optional_message, tenant: text, upstream: text, issuer: optional_text }
    ClaimHome <=> log::ClaimHome { home: home_id, directory } + generation: HomeGeneration {
        upstream_since as upstream_since_ms: number, vacated_at as vacated_at_ms: number,
    }
    DeleteHomes <=> log::DeleteHomes { tenant: text, upstream: text, owner: optional_message, node }
}

pub(super) fn write_row(home: &HomeId, location: &HomeLocation) -> log::HomeRow {
    log::HomeRow { home: Some(home.into()), node: location.node.clone(), directory: location.directory }
}

pub(super) fn read_row(wire: log::HomeRow) -> Decoded<RowValue> {
    let location = HomeLocation { node: wire.node, directory: wire.directory };
    Ok(RowValue::Home { home: record("HomeId", wire.home)?, location })
}
