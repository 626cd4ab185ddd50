//! Users and service accounts.

use only1mcp_domain::model::{Principal, PrincipalKind};

use crate::codec::messages::messages;
use crate::codec::parts::wire_enum;
use crate::model;

wire_enum!(PrincipalKind, model::PrincipalKind, "PrincipalKind", [Person, Service]);

messages! {
    Principal <=> model::Principal {
        tenant: text, id: text, kind: enumeration, display_name, email, personal: optional_message,
        projects: text_list, attributes, enabled, created_at as created_at_ms: number,
        updated_at as updated_at_ms: number,
    }
}
