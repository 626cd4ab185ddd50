//! Logins through identity providers, and their renewals.

use only1mcp_domain::model::{LeaseUpdate, NewLogin, Renewal};

use super::messages::messages;
use crate::log;

messages! {
    NewLogin <=> log::NewLogin {
        link: text, groups, person: optional_message, key: message, secrets: optional_message,
        lacks_groups,
    }
    LeaseUpdate <=> log::LeaseUpdate {
        tenant: text, provider: text, principal: text, fence, step: text, groups, secrets: optional_message,
    }
    Renewal <=> log::Renewal {
        tenant: text, key: text, renewals, refused, groups: groups, provider_token: byte_vec,
    }
}
