//! Roles. Their permissions are text on the wire.

use only1mcp_domain::model::{Permission, Role};

use crate::codec::messages::messages;
use crate::codec::parts::Text;
use crate::model;

/// The number of characters of an unknown permission that an error quotes.
const QUOTED_CHARS_MAX: usize = 64;

impl Text for Permission {
    fn read(text: &str) -> Result<Self, String> {
        Self::parse(text).ok_or_else(|| {
            let quoted: String = text.chars().take(QUOTED_CHARS_MAX).collect();
            format!("{quoted:?} is not a valid permission")
        })
    }

    fn to_wire(&self) -> String {
        self.text()
    }
}

// Keeps the order of the permissions. A caller that reads a role from outside has to sort them.
messages! {
    Role <=> model::Role {
        tenant: text, id: text, name, description, permissions: text_list, inherits_from: text_list,
        constraints: message, created_at as created_at_ms: number, created_by,
    }
}
