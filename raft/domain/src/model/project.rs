//! The environment of a project. A project without a record is in production.

use crate::ids::{RecordId, TenantId};
use crate::model::Environment;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Project {
    pub tenant: TenantId,
    pub id: RecordId,
    pub environment: Environment,
    pub description: String,
}
