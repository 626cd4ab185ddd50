//! Logins through identity providers, and their renewals.

use only1mcp_domain::model::{NewLogin, Renewal};

use super::messages::messages;
use crate::log;

messages! {
    NewLogin <=> log::NewLogin { link: text, groups, person: optional_message, key: message }
    Renewal <=> log::Renewal {
        tenant: text, key: text, renewals, refused, groups: groups, provider_token: byte_vec,
    }
}
