//! Model aliases: names for a model and its fallbacks. Policy refers to the targets, so an alias allows nothing.

use crate::ids::{RecordId, TenantId};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ModelAlias {
    /// Aliases of `system` are shared. A tenant's own alias wins over a shared one.
    pub tenant: TenantId,
    pub id: RecordId,
    pub description: String,
    /// Models as `PROVIDER__NAME`, in the order in which they are tried.
    pub targets: Vec<String>,
}
