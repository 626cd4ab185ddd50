//! Estimated tokens.

use only1mcp_domain::tokens::{DeliveredKind, DeliveredTokens, TokenEstimate};

use super::error::DecodeError;
use super::messages::messages;
use super::parts::{enumeration, record, wire_enum};
use crate::log;

wire_enum!(DeliveredKind, log::DeliveredKind, "DeliveredKind", [Definitions, TaskResult]);

messages! {
    TokenEstimate <=> log::TokenEstimate { arguments, result }
}

impl From<&DeliveredTokens> for log::DeliveredTokens {
    fn from(delivered: &DeliveredTokens) -> Self {
        let items = delivered.items.iter().cloned();
        Self {
            caller: Some((&delivered.caller).into()),
            kind: log::DeliveredKind::from(delivered.kind).into(),
            items: items.map(|(name, tokens)| log::delivered_tokens::Item { name, tokens }).collect(),
            settlement: Some((&delivered.settlement).into()),
        }
    }
}

impl TryFrom<log::DeliveredTokens> for DeliveredTokens {
    type Error = DecodeError;

    fn try_from(wire: log::DeliveredTokens) -> Result<Self, DecodeError> {
        Ok(Self {
            caller: record("DeliveredTokens.caller", wire.caller)?,
            kind: enumeration::<log::DeliveredKind, _>("DeliveredTokens.kind", wire.kind)?,
            items: wire.items.into_iter().map(|item| (item.name, item.tokens)).collect(),
            settlement: record("DeliveredTokens.settlement", wire.settlement)?,
        })
    }
}
