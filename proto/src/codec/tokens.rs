//! Estimated tokens.

use only1mcp_domain::tokens::{DeliveredKind, DeliveredTokens, TokenEstimate};

use super::messages::{messages, pairs};
use super::parts::wire_enum;
use crate::log::{self, delivered_tokens};

wire_enum!(DeliveredKind, log::DeliveredKind, "DeliveredKind", [Definitions, TaskResult]);

pairs! {
    (String, u64): delivered_tokens::Item { name: identity, tokens: identity }
}

messages! {
    TokenEstimate <=> log::TokenEstimate { arguments, result }
    DeliveredTokens <=> log::DeliveredTokens { caller: message, kind: enumeration, items: message_list, settlement: message }
}
