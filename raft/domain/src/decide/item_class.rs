//! Separates MCP items, models and provider tools. They share one namespace, but each class has its own permission.

use crate::activity::ItemKind;
use crate::decide::{Hints, Request, split_item, upstream_in};
use crate::ids::{TenantId, UpstreamId};
use crate::model::{Glob, PROVIDER_TOOL_PREFIX, Permission, Upstream};
use crate::state::State;

/// What an item is, according to its upstream's record.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ItemClass {
    /// A tool, a prompt or a resource; also any item whose upstream is unknown.
    Mcp,
    Model,
    /// A tool that a model provider runs itself.
    ProviderTool,
}

impl ItemClass {
    /// Returns the class of the exposed name `item` in `tenant`.
    pub fn of(state: &State, tenant: &TenantId, item: &str) -> Self {
        let Some((id, name)) = split_item(item) else { return Self::Mcp };
        let upstream = UpstreamId::new(id).ok().and_then(|id| upstream_in(state, tenant, &id));
        if upstream.is_some_and(Upstream::is_model_provider) { Self::at_provider(name) } else { Self::Mcp }
    }

    pub(super) fn of_request(state: &State, request: &Request<'_>) -> Self {
        request.action.item().map_or(Self::Mcp, |item| Self::of(state, request.tenant, item))
    }

    pub fn of_call(kind: ItemKind) -> Self {
        if kind == ItemKind::Model { Self::Model } else { Self::Mcp }
    }

    /// `name` is the item's own name.
    pub(super) fn at_provider(name: &str) -> Self {
        if name.starts_with(PROVIDER_TOOL_PREFIX) { Self::ProviderTool } else { Self::Model }
    }

    /// Returns the permission to call the matching items of this class.
    pub fn permission(self, pattern: Glob) -> Permission {
        match self {
            Self::Mcp => Permission::ToolExecute(pattern),
            Self::Model => Permission::ModelUse(pattern),
            Self::ProviderTool => Permission::ProviderToolUse(pattern),
        }
    }

    /// Whether `permission` allows calling an item of this class. `matches` compares a pattern with the item.
    pub fn is_allowed_by(self, permission: &Permission, matches: impl FnOnce(&Glob) -> bool) -> bool {
        match (self, permission) {
            (_, Permission::GlobalAdmin) | (Self::Mcp, Permission::ToolAll) => true,
            (Self::Mcp, Permission::ToolExecute(glob))
            | (Self::Model, Permission::ModelUse(glob))
            | (Self::ProviderTool, Permission::ProviderToolUse(glob)) => matches(glob),
            _ => false,
        }
    }

    /// Whether a pattern in a key's scope counts for this class. It must name a provider, so that a key for the tools
    /// `*` or `*__get*` gains no models.
    pub fn accepts_scope(self, pattern: &Glob) -> bool {
        self == Self::Mcp || pattern.named_upstream().is_some()
    }

    /// The annotations of all items of this class. A model changes nothing, but a provider tool might.
    pub(super) fn hints(self) -> Option<Hints> {
        match self {
            Self::Mcp => None,
            Self::Model => Some(Hints::READING),
            Self::ProviderTool => Some(Hints::UNSTATED),
        }
    }
}
