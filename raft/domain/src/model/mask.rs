//! Masks, which hide parts of tool results from some callers. The evaluator selects them; the gateway applies them.

use crate::ids::{RecordId, RoleId, TenantId};
use crate::model::Glob;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mask {
    pub tenant: TenantId,
    pub id: RecordId,
    pub tools: Glob,
    /// The roles whose results are masked, regardless of grant conditions. Empty: everybody.
    pub roles: Vec<RoleId>,
    /// Members of these roles are exempt where their conditions hold.
    pub except_roles: Vec<RoleId>,
    /// JSON pointers, in which `*` represents each member or element.
    pub remove: Vec<String>,
    pub mask: Vec<String>,
    /// The lists that `rows_max` cuts. Empty: the outermost ones.
    pub rows: Vec<String>,
    /// 0 for no limit, as `bytes_max`.
    pub rows_max: u32,
    pub bytes_max: u64,
    /// Answers must fit the tool's `outputSchema`.
    pub check_schema: bool,
    pub description: String,
}
