//! Validation and event descriptions of notes.

use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, texts};
use crate::apply::validate::{Check, description, filled, text};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, Note, Permission, ReplayImpact};
use crate::state::State;

impl Kind for Note {
    const INFO: KindInfo = KindInfo::new("note", "note")
        .summary("Free text for administrators, such as whom to contact.")
        .listed(KindGroup::Tenant, 60)
        .columns("description link")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const PERMISSION: Permission = Permission::UserModify;
    const BOUND: CountBound = (|_| limits::RECORDS_PER_TENANT_MAX, "notes in one tenant");

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str(), &self.title, &self.description, &self.link])
    }

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).text("title", &self.title);
        object.text("description", &self.description).text("link", &self.link).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        filled("title", &self.title, limits::LABEL_BYTES_MAX)?;
        description(&self.description)?;
        text("link", &self.link, limits::URL_BYTES_MAX)
    }
}
