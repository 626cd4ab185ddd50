//! Notes on a tenant for its administrators, such as a contact or the reason for a limit.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, texts};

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

impl Record for Note {
    const INFO: KindInfo = KindInfo::new("note", "note")
        .summary("Free text for administrators, such as whom to contact.")
        .listed(KindGroup::Tenant, 60)
        .columns("description link")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::RECORDS_PER_TENANT_MAX, "notes in one tenant");

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str(), &self.title, &self.description, &self.link])
    }
}
