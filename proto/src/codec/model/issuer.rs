//! The issuers of keys, invitations and access offers.

use only1mcp_domain::model::{ConditionsMet, Invitation, Issuer, KeptRights, KeyTerms};

use crate::codec::messages::messages;
use crate::model;

messages! {
    ConditionsMet <=> model::ConditionsMet { second_factor, grants: text_list, roles: text_list }
    Issuer <=> model::Issuer {
        tenant: text, principal: text, principal_created_at as principal_created_at_ms: number,
        conditions_met: message, excluded_grants: text_list, until as until_ms: optional_number, administrator,
        kept: message_list,
    }
    KeptRights <=> model::KeptRights { grant: text, role: text, permissions: text_list, is_member }
    Invitation <=> model::Invitation { address, is_unseen, made_with: text_list, created_at as created_at_ms: number }
    KeyTerms <=> model::KeyTerms {
        renewable_until as renewable_until_ms: optional_number, rotated_by: optional_text,
        issued_by: optional_message, withheld_grants: text_list, first_key: optional_text, kept: message_list,
        made_with: text_list, made_by,
    }
}
