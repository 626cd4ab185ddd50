//! An authenticated caller: a user or a service account.

use std::collections::BTreeMap;

use crate::ids::{PrincipalId, ProjectId, TenantId};
use crate::model::Personal;
use crate::time::TimestampMs;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PrincipalKind {
    Person,
    Service,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Principal {
    pub tenant: TenantId,
    pub id: PrincipalId,
    pub kind: PrincipalKind,
    /// Empty if it is encrypted, like `email`.
    pub display_name: String,
    pub email: String,
    /// Name and email address, encrypted by the proposer. In a tenant whose data stays in a region the attributes are
    /// encrypted too.
    pub personal: Option<Personal>,
    /// The projects in which it may act. A request that names another is refused.
    pub projects: Vec<ProjectId>,
    pub attributes: BTreeMap<String, String>,
    /// A disabled principal is refused everywhere.
    pub enabled: bool,
    pub created_at: TimestampMs,
    pub updated_at: TimestampMs,
}
