//! Tests of the export's content and forms. The reports are tested through the admin API, on applied records.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod events;
mod forms;

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_privacy::export::Person;

fn ann(is_own: bool) -> Person {
    Person { tenant: TenantId::new("acme").unwrap(), id: PrincipalId::new("ann").unwrap(), is_own }
}
