//! Attributions: the cost center and team that pay for the calls of a principal, a project or an API key.

use crate::ids::{RecordId, TenantId};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Attribution {
    pub tenant: TenantId,
    /// The text of its [`AttributionTarget`].
    pub id: RecordId,
    /// Empty: the next source decides, like for `team`.
    pub cost_center: String,
    pub team: String,
    /// Only for the tenant: the attributes of principals that hold their cost center and team.
    pub cost_center_attribute: String,
    pub team_attribute: String,
}

/// What an attribution applies to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AttributionTarget<'a> {
    Key(&'a str),
    Project(&'a str),
    Principal(&'a str),
    Tenant,
}

impl<'a> AttributionTarget<'a> {
    /// Parses `key/ID`, `project/ID`, `principal/ID` or `tenant`.
    pub fn parse(text: &'a str) -> Option<Self> {
        match text.split_once('/') {
            Some(("key", id)) => Some(Self::Key(id)),
            Some(("project", id)) => Some(Self::Project(id)),
            Some(("principal", id)) => Some(Self::Principal(id)),
            _ => (text == "tenant").then_some(Self::Tenant),
        }
    }

    /// Returns the key of the target's attribution; `None` if the target's id is too long to have one.
    pub fn key(self, tenant: &TenantId) -> Option<(TenantId, RecordId)> {
        let id = match self {
            Self::Key(id) => RecordId::new(format!("key/{id}")),
            Self::Project(id) => RecordId::new(format!("project/{id}")),
            Self::Principal(id) => RecordId::new(format!("principal/{id}")),
            Self::Tenant => RecordId::new("tenant"),
        };
        Some((tenant.clone(), id.ok()?))
    }
}
