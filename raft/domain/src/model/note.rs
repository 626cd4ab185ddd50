//! Notes on a tenant for its administrators, such as a contact or the reason for a limit.

use crate::ids::{RecordId, TenantId};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Note {
    pub tenant: TenantId,
    pub id: RecordId,
    pub title: String,
    /// May have several lines.
    pub description: String,
    /// The address of a page that says more; may be empty.
    pub link: String,
}
