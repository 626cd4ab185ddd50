//! Masks and access offers.

use only1mcp_domain::model::{AccessOffer, Mask};

use crate::codec::messages::messages;
use crate::model;

messages! {
    Mask <=> model::Mask {
        tenant: text, id: text, tools: text, roles: text_list, except_roles: text_list, remove, mask, rows,
        rows_max, bytes_max, check_schema, description,
    }
    AccessOffer <=> model::AccessOffer {
        tenant: text, id: text, askers: text_list, roles: text_list, tools: text_list, approvers: unless_default,
        for_ms_max, break_glass, description, issued_by: boxed_message,
    }
}
