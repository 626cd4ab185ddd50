//! Groups. The message also has the tools, roles and members, which the admin API reads from other records and writes
//! to them.

use only1mcp_domain::model::Group;

use super::error::DecodeError;
use super::parts::{optional_text, text, write_text};
use crate::model;

impl From<&Group> for model::Group {
    fn from(Group { tenant, id, name, provider, reported_as, role, account, aliases }: &Group) -> Self {
        Self {
            tenant: tenant.to_string(),
            id: id.to_string(),
            name: name.clone(),
            provider: write_text(provider.as_ref()),
            reported_as: reported_as.clone(),
            role: write_text(role.as_ref()),
            account: account.clone(),
            aliases: aliases.clone(),
            ..Self::default()
        }
    }
}

impl TryFrom<model::Group> for Group {
    type Error = DecodeError;

    fn try_from(wire: model::Group) -> Result<Self, DecodeError> {
        Ok(Self {
            tenant: text("Group.tenant", &wire.tenant)?,
            id: text("Group.id", &wire.id)?,
            name: wire.name,
            provider: optional_text("Group.provider", wire.provider.as_deref().filter(|id| !id.is_empty()))?,
            reported_as: wire.reported_as,
            role: optional_text("Group.role", wire.role.as_deref().filter(|id| !id.is_empty()))?,
            account: wire.account,
            aliases: wire.aliases,
        })
    }
}
