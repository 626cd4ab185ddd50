//! Searches and orders API keys. Labels and the names of owners are decrypted only where a request needs them.

use only1mcp_domain::model::ApiKey;

use super::keys::status;
use super::list::sort_key;
use crate::core::Core;
use crate::order_by::SortValue;
use crate::ports::View;
use crate::search::Search;
use crate::subjects::{open_key, open_principal};

#[derive(Clone, Copy)]
pub(super) enum KeyOrder {
    Created,
    LastUsed,
    Expires,
    Name,
    Owner,
    Status,
}

impl KeyOrder {
    pub(super) const ALL: [(&'static str, Self); 6] = [
        ("created", Self::Created),
        ("last_used", Self::LastUsed),
        ("expires", Self::Expires),
        ("name", Self::Name),
        ("owner", Self::Owner),
        ("status", Self::Status),
    ];

    pub(super) fn value(self, core: &Core, view: &View, key: &ApiKey) -> Option<SortValue> {
        match self {
            Self::Created => Some(SortValue::Number(key.created_at.0)),
            Self::LastUsed => key.last_used_at.map(|at| SortValue::Number(at.0)),
            Self::Expires => {
                key.expires_at.into_iter().chain(key.revoked_at).min().map(|at| SortValue::Number(at.0))
            }
            Self::Name => SortValue::text(&name(core, view, key)),
            Self::Owner => {
                let owner = view.state.principals.get(&(key.tenant.clone(), key.principal.clone()))?;
                Some(SortValue::Text(sort_key(open_principal(core, &view.state, &owner.value)).0))
            }
            Self::Status => SortValue::text(status(key, view.now)),
        }
    }
}

fn name(core: &Core, view: &View, key: &ApiKey) -> String {
    let key = open_key(core, &view.state, key);
    key.login.map_or(key.label, |login| format!("login from {}", login.client))
}

pub(super) fn is_found(core: &Core, view: &View, key: &ApiKey, search: &Search) -> bool {
    search.is_empty() || search.matches(&[key.id.as_str(), &name(core, view, key)])
}
