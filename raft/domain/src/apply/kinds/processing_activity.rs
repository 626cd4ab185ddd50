//! Validation and event descriptions of processing activities.

use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, distinct, ensure, filled, list, text};
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, Permission, ProcessingActivity, ReplayImpact};
use crate::state::State;

impl ProcessingActivity {
    fn text_fields(&self) -> [(&'static str, &str); 6] {
        [
            ("purpose", self.purpose.as_str()),
            ("legal_basis", self.legal_basis.as_str()),
            ("controller", self.controller.as_str()),
            ("contact", self.contact.as_str()),
            ("transfers", self.transfers.as_str()),
            ("retention", self.retention.as_str()),
        ]
    }

    fn list_fields(&self) -> [(&'static str, &[String]); 4] {
        [
            ("upstreams", self.upstreams.as_slice()),
            ("data_subjects", self.data_subjects.as_slice()),
            ("data_categories", self.data_categories.as_slice()),
            ("recipients", self.recipients.as_slice()),
        ]
    }
}

impl Kind for ProcessingActivity {
    const INFO: KindInfo = KindInfo::new("processing_activity", "processing activity")
        .summary("A purpose in the record of processing, and its upstreams.")
        .listed(KindGroup::Tenant, 30)
        .columns("purpose legal_basis upstreams gateway")
        .main(
            "id purpose legal_basis controller contact upstreams gateway data_subjects data_categories \
             recipients transfers retention",
        )
        .page("compliance/privacy/processing")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: CountBound = (|_| limits::RECORDS_PER_TENANT_MAX, "processing activities in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_COMPLIANCE;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts(self.text_fields().map(|(_, value)| value)),
            texts(self.list_fields().into_iter().flat_map(|(_, values)| values)),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        let mut object = Object::new().text("id", &self.id).flag("gateway", self.gateway);
        for (name, value) in self.text_fields() {
            object = object.text(name, value);
        }
        for (name, values) in self.list_fields() {
            object = object.texts(name, values);
        }
        object.bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        ensure(!self.purpose.trim().is_empty(), "purpose", "is empty: say why the data is processed")?;
        let covers_something = self.gateway || !self.upstreams.is_empty();
        ensure(covers_something, "upstreams", "is empty: name upstreams, or set gateway")?;
        for (name, value) in self.text_fields() {
            text(name, &value.replace(['\n', '\t'], " "), limits::DESCRIPTION_BYTES_MAX)?;
        }
        for (name, values) in self.list_fields() {
            list(name, values.len())?;
            distinct(name, values)?;
            values.iter().try_for_each(|value| filled(name, value, limits::LABEL_BYTES_MAX))?;
        }
        Ok(())
    }
}
